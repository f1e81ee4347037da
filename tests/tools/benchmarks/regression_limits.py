"""Where ``make bench`` fails, for the metrics that miss their target or barely meet it.

Each limit has the unit of its target. It is about 1.3 times the figure in its comment, the highest result that
``make bench`` had printed for it on two cores when the limit was set.
"""

REGRESSION_LIMITS: dict[str, float] = {
    "200 clients, CPU time per frame": 2.0,  # 1.51
    "200 clients, bridge to socket p50": 1.8,  # 1.36
    "200 clients, 1,000 changes/s, CPU time per frame": 2.3,  # 1.80
    "200 clients, 1,000 changes/s, bridge to socket p50": 2.5,  # 1.91
    "zooscope status": 0.65,  # 0.50
    "zooscope get /zookeeper/config": 0.7,  # 0.53
    "zooscope ls /": 0.7,  # 0.56
    "demo to a live page": 4.6,  # 3.84
    "serve to a live page": 1.9,  # 1.51
    "XML, CPU time of the page's thread": 70,  # 52
    "JSON, CPU time of the page's thread": 70,  # 53
    "1 MB of JSON, key press to frame p95": 230,  # 179
    # These ratios are whole numbers of frames, so each limit allows one more.
    "scrolling at 1,000 px/s, frame interval p95": 3.1,  # 1.98
    "scrolling at 4,000 px/s, frame interval p95": 3.1,  # 2.00
    "scrolling at 1,000 px/s, 1,000 changes/s, frame interval p95": 4.1,  # 2.98
    "scrolling at 4,000 px/s, 1,000 changes/s, frame interval p95": 5.1,  # 3.99
    # The mirror applies every transaction so that the history keeps its author, while the baseline only reads the tree.
    "last write until the mirror is complete": 22,  # 16.7
    "unthrottled walk": 2.1,  # 1.66
    "CPU with 50 rules": 1.3,  # 0.98
    "dry run, 300,000 znodes without a filter": 9.5,  # 7.3, measured alone. 1.0.0rc4 gave 4.6 there.
    "dry run, 300,000 znodes with a filter": 18,  # 13.9
    "per znode: delete, 300,000 znodes without a filter": 1.7,  # 1.29
    "per znode: delete, 300,000 znodes with a filter": 2.0,  # 1.54
}
