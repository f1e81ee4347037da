"""Where ``make bench`` fails, for the metrics that miss their target or barely meet it.

Each limit has the unit of its target. It is about 1.3 times the median in its comment, which was measured on two cores.
"""

REGRESSION_LIMITS: dict[str, float] = {
    "200 clients, CPU time per frame": 2.0,  # 1.51
    "200 clients, bridge to socket p50": 1.8,  # 1.36
    "200 clients, 1,000 changes/s, CPU time per frame": 1.6,  # 1.21
    "200 clients, 1,000 changes/s, bridge to socket p50": 2.3,  # 1.74
    "zooscope status": 0.65,  # 0.50
    "zooscope get /zookeeper/config": 0.7,  # 0.53
    "zooscope ls /": 0.7,  # 0.56
    "demo to a live page": 4.6,  # 3.53
    "serve to a live page": 1.9,  # 1.47
    "XML, CPU time of the page's thread": 70,  # 52
    "JSON, CPU time of the page's thread": 70,  # 53
    "1 MB of JSON, key press to frame p95": 230,  # 179
}
