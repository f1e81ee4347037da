"""Run kazoo's Election in /election. Arguments: address, name. The first node resigns once, which deletes its znode."""

import sys
import threading
import time

from kazoo.client import KazooClient

address, name = sys.argv[1:]
client = KazooClient(address, timeout=6)
client.start()
print(f"session {client.client_id[0]:#x}", flush=True)
election = client.Election("/election", name)
if name == "1":
    election.run(lambda: None)


def lead() -> None:
    print("leading", flush=True)
    threading.Event().wait()


threading.Thread(target=election.run, args=(lead,)).start()
while name not in election.contenders():
    time.sleep(0.05)
print("joined", flush=True)
