"""The classroom, in which students join an election with their phones.

`participants` is the process that serves them. It runs the `election`, in which each has a `candidate`. `nicknames`
names them, and `poll` counts their answers.
"""
