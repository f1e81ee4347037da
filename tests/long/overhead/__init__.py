"""Judge the load that Zooscope puts on real servers by their own figures. Run it with ``make test-overhead``."""
