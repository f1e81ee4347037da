"""Prepare the next batch of a transfer while one is being written."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable

from dashboard.jobs.plans.applier import is_full

# Preparing occupies the event loop. After this many items, the writer can take its next step.
YIELD_EVERY_ITEMS = 50


async def read_ahead[T](items: AsyncIterator[T], measure_bytes: Callable[[T], int]) -> AsyncGenerator[T]:
    """Yield ``items``, while a task fetches at most one further batch of them. Close the generator after use.

    An error is raised where it would be without that task: after the items before it.
    """
    task = asyncio.create_task(_take_batch(items, measure_bytes))
    try:
        while True:
            batch, error = await task
            if error is None:
                task = asyncio.create_task(_take_batch(items, measure_bytes))
            for item in batch:
                yield item
            if isinstance(error, StopAsyncIteration):
                return
            if error is not None:
                raise error
    finally:
        task.cancel()
        await asyncio.wait([task])


async def _take_batch[T](
    items: AsyncIterator[T], measure_bytes: Callable[[T], int]
) -> tuple[list[T], Exception | None]:
    batch: list[T] = []
    size_bytes = 0
    try:
        while not is_full(len(batch), size_bytes):
            batch.append(await anext(items))
            size_bytes += measure_bytes(batch[-1])
            if len(batch) % YIELD_EVERY_ITEMS == 0:
                await asyncio.sleep(0)
    except Exception as error:
        return batch, error
    return batch, None
