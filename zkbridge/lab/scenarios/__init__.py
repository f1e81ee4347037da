"""Scripted demonstrations for a class. They use only the commands and topics that are available to a user.

`engine` runs them, `script` is the API that they are written against, `restore` resets the lab afterward, and
`audience` puts their questions to the classroom. Every other module defines one scenario.
"""
