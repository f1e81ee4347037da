"""Real systems on a real ensemble: what Zooscope says of each is compared with what the system says of itself.

`make test-applications` installs them and runs these tests; `make test` leaves them out.
"""
