"""All systems that are declared. Where several fit, the first has it."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from importlib.metadata import entry_points

import msgspec

from zkbridge.applications import (
    clickhouse,
    course,
    hadoop,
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
from zkbridge.applications.declarations import Index, System
from zkbridge.protocol.groups import GroupKind

GROUP = "zooscope.applications"

logger = logging.getLogger(__name__)


def installed() -> Iterator[System]:
    """Those that other packages declare: see docs/guide/applications.md. The log says why one cannot be used."""
    for point in entry_points(group=GROUP):
        try:
            system = point.load()
            if not isinstance(system, System):
                raise TypeError(f"{point.value} is not a zkbridge.applications.declarations.System")
            msgspec.convert(system.kind, GroupKind)
            Index([system])
        except Exception:
            logger.exception("Cannot load the application declaration %s", point.name)
        else:
            yield system


KNOWN = (
    *installed(),
    course.MASTER_AND_WORKERS,
    course.ELECTION,
    course.REGISTRY,
    patroni.PATRONI,
    kafka.KAFKA,
    solr.SOLR,
    hadoop.YARN,
    hadoop.HDFS,
    hadoop.HBASE,
    clickhouse.CLICKHOUSE,
    helix.PINOT,
    helix.HELIX,
    pulsar.PULSAR,
    pulsar.BOOKIES,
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
    *recipes.DOCUMENTED,
    *recipes.CURATOR,
    *recipes.KAZOO,
)
