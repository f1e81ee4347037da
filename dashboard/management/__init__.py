"""The extension of Django's ``migrate`` command, and the generators of references and schemas.

`endpoint_schema` generates the front end's REST types, and `message_reference` a page, with `reference_pages`.
"""
