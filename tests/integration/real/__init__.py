"""Run real applications on a real ensemble, and compare Zooscope's view with each application's own.

`make test-applications` installs the applications and runs these tests. `make test` skips them.
"""
