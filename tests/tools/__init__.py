"""Programs that ``make`` runs on request. They use the helpers of the tests, but no test imports from them."""
