"""Load large parts of the program quickly."""

import contextlib
import gc
from collections.abc import Iterator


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
        gc.enable()
