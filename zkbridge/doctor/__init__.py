"""``zooscope doctor``, which prints the status and the problems of a cluster.

`examination` runs the checks once, `addresses` names the addresses that do not answer, and `report` formats the result.
"""
