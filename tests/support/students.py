"""Small clients that take part in an election, as students write them. Those from `herd` on make one mistake each.

python -m tests.support.students MISTAKE ADDRESS PATH NAME
"""

from __future__ import annotations

import socket
import sys
import threading
import time
from collections.abc import Callable

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.protocol.states import WatchedEvent

Woken = Callable[[WatchedEvent], None]

PAUSE = 5.0
"""Seconds for which a client does nothing on purpose."""


class Student:
    """Joins the election at ``path``. ``leads`` is set when it thinks that it leads."""

    def __init__(self, address: str, path: str, name: str = "") -> None:
        self.client = KazooClient(address, timeout=6)
        self.client.start(30)
        self.client.ensure_path(path)
        self.path, self.data, self.own = path, name.encode(), ""
        self.leads = threading.Event()

    @property
    def session(self) -> str:
        return f"0x{self.client.client_id[0]:x}"

    def join(self, *, ephemeral: bool = True) -> None:
        made = self.client.create(f"{self.path}/c_", self.data, ephemeral=ephemeral, sequence=True)
        self.own = made.rpartition("/")[2]

    def ahead(self, watch: Woken | None = None) -> list[str]:
        """Who stands in line before it."""
        line = sorted(self.client.get_children(self.path, watch), key=lambda name: name[-10:])
        found = line[: line.index(self.own)]
        if not found:
            self.leads.set()
        return found

    def watch(self, name: str, woken: Woken) -> bool:
        return self.client.exists(f"{self.path}/{name}", woken) is not None

    def in_thread(self, work: Callable[[], None]) -> Woken:
        """kazoo calls watches in the thread that also reads answers."""
        return lambda event: threading.Thread(target=work, daemon=True).start()

    def cut(self) -> None:
        """Break its connection. It comes back with the same session, and without its watches."""
        lost, back = threading.Event(), threading.Event()
        self.client.add_listener(lambda state: (back if state == "CONNECTED" and lost.is_set() else lost).set())
        self.client._connection._socket.shutdown(socket.SHUT_RDWR)
        assert back.wait(20)

    def close(self) -> None:
        self.client.stop()
        self.client.close()


def chain(one: Student) -> None:
    """Watches the one just ahead, and looks again when that goes."""
    if not one.own:
        one.join()
    while ahead := one.ahead():
        if one.watch(ahead[-1], one.in_thread(lambda: chain(one))):
            return


def children(one: Student) -> None:
    """Watches the children of the one just ahead: it is also told when that is deleted."""
    one.join()
    if ahead := one.ahead():
        one.client.get_children(f"{one.path}/{ahead[-1]}", one.in_thread(one.ahead))


def curious(one: Student) -> None:
    """Also wants to know who leads, and does nothing when that changes."""
    chain(one)
    if ahead := one.ahead():
        one.client.get(f"{one.path}/{ahead[0]}", lambda event: None)


def slow(one: Student) -> None:
    """Waits on purpose before it looks."""
    one.join()
    time.sleep(PAUSE)
    chain(one)


def polling(one: Student) -> None:
    """Asks again and again, and watches nobody until the end."""
    one.join()
    for _ in range(3):
        one.ahead()
        time.sleep(PAUSE / 2)
    chain(one)


def shared(one: Student) -> None:
    """Has several znodes in line, as threads have that use one client: also after its connection broke."""
    names = []
    for _ in range(2):
        one.own = ""
        chain(one)
        names.append(one.own)
    one.cut()
    for one.own in [*names, ""]:
        chain(one)


def herd(one: Student) -> None:
    if not one.own:
        one.join()
    one.ahead(one.in_thread(lambda: herd(one)))


def first(one: Student) -> None:
    """Watches who leads, also where others are between them."""
    one.join()
    if ahead := one.ahead():
        one.watch(ahead[0], one.in_thread(lambda: None))


def nobody(one: Student) -> None:
    one.join()
    one.ahead()


def blind(one: Student) -> None:
    """Leads as soon as the one ahead is gone."""
    one.join()
    if ahead := one.ahead():
        one.watch(ahead[-1], lambda event: one.leads.set())


def persistent(one: Student) -> None:
    one.join(ephemeral=False)
    if ahead := one.ahead():
        one.watch(ahead[-1], one.in_thread(lambda: None))


def again(one: Student) -> None:
    """Joins once more after its connection had broken."""
    chain(one)
    one.cut()
    one.own = ""
    chain(one)


def main() -> None:
    """Run one client, which begins anew when its session has ended."""
    mistake, address, path, name = sys.argv[1:]
    while True:
        lost = threading.Event()
        one = Student(address, path, name)
        one.client.add_listener(lambda state, lost=lost: lost.set() if state == "LOST" else None)
        globals()[mistake](one)
        print("joined", flush=True)
        lost.wait()
        one.close()


if __name__ == "__main__":
    try:
        main()
    except NoNodeError:
        sys.exit("the election was deleted")
