"""Leave out the lab's permissions unless this instance is a demo.

The database always has them, so that its migrations do not depend on the settings.
"""

from collections.abc import Iterable

from django.conf import settings

from zkbridge.protocol.calls import LAB_PERMISSIONS, PERMISSIONS


def is_offered(permission: str) -> bool:
    return settings.HAS_LAB or permission not in LAB_PERMISSIONS


def list_offered(permissions: Iterable[str] = (*LAB_PERMISSIONS, *PERMISSIONS)) -> list[str]:
    """Return the ``permissions`` that this instance offers. The default is all except ``cluster.view``."""
    return list(filter(is_offered, permissions))
