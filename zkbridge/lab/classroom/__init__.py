"""The classroom, in which students join an election with their phones.

`participants` is the process that holds their sessions, `nicknames` names them, and `poll` counts their answers.
"""
