"""``zooscope doctor``, which prints the status and the problems of a cluster."""
