# Runs the suites that take too long for a pull request. See docs/development/testing.md.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml
    with:
      targets: >-
        ["test-all", "test-compatibility", "test-plans", "test-postgres", "test-kerberos", "test-deployment",
        "test-applications", "test-datadir", "test-faults", "test-application-faults", "test-endurance", "fuzz",
        "soak", "coverage", "test-retention", "audit", "test-integration-3.9"]
