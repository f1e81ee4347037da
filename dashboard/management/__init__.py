"""The extension of Django's ``migrate`` command, and the generators of references and schemas.

`endpoint_schema` generates the front end's REST types, and `reference_pages` formats the references' tables.
"""
