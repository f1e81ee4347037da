"""Load large parts of the program quickly, and tune the garbage collector."""

import contextlib
import gc
from collections.abc import Iterator

# A page of a job or a batch of changes has thousands of short-lived objects. With Python's default of 2,000, they
# would be scanned several times, and then cause full collections.
YOUNG_COLLECTION_THRESHOLD = 10_000


@contextlib.contextmanager
def loading_modules() -> Iterator[None]:
    """Keep the garbage collector away from everything that exists at the end of the block.

    Modules live as long as the process. Scanning them costs about a tenth of the time to import them, as much again at
    exit, and lengthens every pause in between.
    """
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.set_threshold(YOUNG_COLLECTION_THRESHOLD)
        gc.enable()
