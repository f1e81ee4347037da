"""Log the errors of declarations."""

from __future__ import annotations

import logging

from zkbridge.features.applications.declarations import (
    Declaration,
)

logger = logging.getLogger(__name__)


class FailureLog:
    """Log only the first error of each declaration, because it recurs with every evaluation."""

    def __init__(self) -> None:
        self._failed_declarations: set[Declaration] = set()

    def log_exception(self, declaration: Declaration) -> None:
        if declaration not in self._failed_declarations:
            self._failed_declarations.add(declaration)
            logger.exception(
                "The declaration of %s raised an error. Its status is reported as 'unknown'.", declaration.title
            )
