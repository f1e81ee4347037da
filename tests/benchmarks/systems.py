"""A hundred systems that run on an ensemble: each layout of the tests several times over, held by three sessions."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from tests.applications.test_declarations import CASES, A, B, C
from tests.support.ensemble import RunningEnsemble

SYSTEMS = 100


@contextlib.contextmanager
def systems(ensemble: RunningEnsemble) -> Iterator[None]:
    with contextlib.ExitStack() as ending:
        clients = {owner: ending.enter_context(ensemble.client(20.0)) for owner in (A, B, C)}
        creating = []
        for number in range(SYSTEMS):
            case = CASES[number % len(CASES)]
            for path, (owner, data) in case.before.items():
                client = clients[owner or A]
                creating.append(
                    client.create_async(f"/system-{number:03}{path}", data, ephemeral=bool(owner), makepath=True)
                )
        for one in creating:
            one.get(timeout=120)
        yield
