"""The registry of applications that Zooscope can recognize, including those added by plugins.

A declaration describes the znodes of one application. If several declarations match the same znodes, the first wins.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from importlib.metadata import entry_points

import msgspec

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


def load_plugins() -> Iterator[Declaration]:
    """Yield the declarations that installed packages provide through entry points.

    Invalid declarations are logged and skipped. See docs/guide/applications.md.
    """
    for entry_point in entry_points(group=ENTRY_POINT_GROUP):
        try:
            declaration = entry_point.load()
            if not isinstance(declaration, Declaration):
                raise TypeError(f"{entry_point.value} is not a zkbridge.features.applications.declarations.Declaration")
            # These calls raise an error if the kind or a pattern is invalid.
            msgspec.convert(declaration.kind, GroupKind)
            DeclarationIndex([declaration])
            PatternIndex(declaration.rows.items())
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
