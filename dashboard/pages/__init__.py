"""HTTP views outside the REST API.

`views` serves the HTML shell of the live pages. `audit`, `users`, `tokens` and `password` are server-rendered pages
with plain forms. `health` and `metrics` are for monitoring. `api_docs` serves Swagger UI. `health_reference` serves the
documentation of the health checks.
"""
