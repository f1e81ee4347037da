"""The registry of applications that Zooscope can recognize, including those added by plugins.

A declaration describes the znodes of one application. If several declarations match the same znodes, the first wins.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from importlib.metadata import entry_points
from typing import get_args

from zkbridge.features.applications import (
    clickhouse,
    course,
    hadoop,
    hbase,
    helix,
    kafka,
    latches,
    mesos,
    patroni,
    pulsar,
    recipes,
    service_discovery,
    solr,
    zooscope,
)
from zkbridge.features.applications.declarations import Declaration, DeclarationIndex, PatternIndex
from zkbridge.protocol.groups import GroupKind

ENTRY_POINT_GROUP = "zooscope.applications"

logger = logging.getLogger(__name__)


def validate_declaration(declaration: object) -> None:
    """Raise `ValueError` unless ``declaration`` is a `Declaration` with a valid kind and valid patterns."""
    if not isinstance(declaration, Declaration):
        raise ValueError(f"Expected a zkbridge.recognizers.Declaration, but got a {type(declaration).__name__}.")
    kinds = get_args(GroupKind)
    if declaration.kind not in kinds:
        names = ", ".join(filter(None, kinds))
        raise ValueError(f"{declaration.title} has the unknown kind {declaration.kind!r}. Use one of: {names}.")
    for patterns in (declaration.patterns, declaration.anchors, *declaration.rows):
        # A pattern with a leading slash, or with a placeholder outside an f-string, would silently match nothing.
        if not isinstance(patterns, str) or re.search(r"(^|\s)/|\{(SEQUENCE|UUID)\}", patterns):
            raise ValueError(
                f"{declaration.title} has the invalid patterns {patterns!r}. Write them as one string of relative "
                'paths, such as "nodes/.+ master" or f"leader/n_{SEQUENCE}".'
            )
    try:
        DeclarationIndex([declaration])
        PatternIndex(declaration.rows.items())
    except re.error as error:
        raise ValueError(f"{declaration.title} has the invalid pattern {error.pattern!r}: {error}.") from None


def load_plugins() -> Iterator[Declaration]:
    """Yield the declarations that installed packages provide through entry points.

    Invalid declarations are logged and skipped. See docs/guide/recognizers.md.
    """
    for entry_point in entry_points(group=ENTRY_POINT_GROUP):
        try:
            declaration = entry_point.load()
            validate_declaration(declaration)
        except Exception:
            logger.exception("Cannot load the application declaration %s", entry_point.name)
        else:
            yield declaration


_COURSE = (course.MASTER_AND_WORKERS, course.ELECTION, course.REGISTRY)
_LIBRARY_RECIPES = (*recipes.DOCUMENTED, *recipes.CURATOR, *recipes.KAZOO)

# These layouts do not tell which software uses them.
RECIPES = frozenset((*_COURSE, course.ANY_ELECTION, *_LIBRARY_RECIPES))

DECLARATIONS = (
    *load_plugins(),
    *_COURSE,
    patroni.PATRONI,
    kafka.KAFKA,
    solr.SOLR,
    hadoop.YARN,
    hadoop.HDFS,
    hbase.HBASE,
    clickhouse.CLICKHOUSE,
    helix.PINOT,
    helix.HELIX,
    pulsar.PULSAR,
    pulsar.BOOKKEEPER,
    pulsar.AUDITOR,
    mesos.MESOS,
    service_discovery.KYUUBI,
    service_discovery.HIVE,
    service_discovery.DUBBO,
    service_discovery.DOLPHINSCHEDULER,
    latches.DRUID,
    latches.FLINK,
    latches.SPARK,
    latches.NIFI,
    latches.STORM,
    zooscope.ZOOSCOPE,
    *_LIBRARY_RECIPES,
)
