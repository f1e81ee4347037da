"""Judge the load that Zooscope puts on real servers by their own figures.

The suite runs ``serve``, ``doctor`` and the client commands against real servers that exit when their heap of at most
256 MB is full. Zooscope reaches them through proxies that count the bytes, and share one bandwidth. As a control, the
servers first get the same tree, or a shorter run of the same workload, without Zooscope.

After each step, every server must be running, another client must still have its session, and
``zk_max_client_response_size`` must not exceed 4 MB plus 40 of the largest values.

- ``test_reads.py``: The reading features in both modes, on ZooKeeper 3.8 and 3.9, with random trees that fill a third
  of the heap. Also trees that a careless reader would turn into an outage, values of 9 MB, and new large values behind
  a slow link.
- ``test_full_heaps.py``: A leak that has filled the heaps, its cleanup as in the guide, and a copy that fills them.
- ``test_restarts.py``: A rolling restart during a reload, and repeated restarts. They count the requests and the
  waiting until the tree is live, and expect every alert.
- ``test_traffic.py``: Pauses, churn under a large parent, and 3,000 idle clients. Each has a limit on the bytes that
  Zooscope receives.
- ``test_links.py``: Commits and watch events that outrun the link, a failover behind a bulk load, a server that dies
  during a load, and a link of 150 ms and 4 Mbit/s.
"""
