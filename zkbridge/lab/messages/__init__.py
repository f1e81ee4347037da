"""Capture the messages between the lab's servers, and turn them into a space-time diagram.

In the relay, `capture` parses the traffic. In the bridge, `replay` derives roles and logs from the packets, `diagram`
selects what to draw, `election` summarizes the votes for a slide, and `source` does the I/O.
"""
