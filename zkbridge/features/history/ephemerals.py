"""Tell the changes of ephemeral znodes from the others.

Only the row of a creation has the znode's kind. Finding that row for each of millions of changes takes too long, so
`build_coarse_filter` first discards the paths that were never anything else. `format_exact_filter` decides the rest.
"""

from __future__ import annotations

import duckdb

from zkbridge.features.history.change_tables import IN_SUBTREE, bind_path

# Applies to a creation or an archived version. Without the transaction stream, a lock is often gone before it can be
# read. Nothing of it could be shown or restored.
IS_EPHEMERAL = """(znode_kind = 'ephemeral'
    OR (kind = 'created' AND missing = 'overwritten' AND aversion = -1 AND regexp_matches(name, '[0-9]{10}$')))"""


def build_coarse_filter(database: duckdb.DuckDBPyConnection, path: str) -> str:
    """Return a condition that most changes of a subtree's ephemeral znodes fail. It is valid in this transaction."""
    where, values = ("true", {}) if path == "/" else (IN_SUBTREE, bind_path(path))
    # This test is looser than `IS_EPHEMERAL`, because reading the names is what takes time.
    parents = f"""SELECT DISTINCT parent_hash FROM changes
        WHERE {where} AND kind = 'created' AND (znode_kind = 'ephemeral' OR missing = 'overwritten')"""
    siblings = f"""SELECT path_hash FROM changes SEMI JOIN ephemeral_parents USING (parent_hash)
        WHERE kind = 'created' AND znode_kind <> 'ephemeral' AND NOT {IS_EPHEMERAL}"""
    database.execute(f"CREATE OR REPLACE TEMP TABLE ephemeral_parents AS {parents}", values)
    database.execute(f"CREATE OR REPLACE TEMP TABLE persistent_siblings AS {siblings}")
    return "(parent_hash NOT IN (FROM ephemeral_parents) OR path_hash IN (FROM persistent_siblings))"


def format_exact_filter(where: str, min_zxid: int, max_zxid: int) -> str:
    """Return a condition that excludes ephemeral znodes from the changes that match ``where`` in a range of zxids."""
    return f"""sort_key(zxid, number) NOT IN (
        WITH candidates AS MATERIALIZED (
            SELECT path_hash, parent, name, zxid, number FROM changes
            WHERE {where} AND zxid BETWEEN {min_zxid:d} AND {max_zxid:d} AND parent_hash IN (FROM ephemeral_parents)
        ), creations AS (
            SELECT parent, name, key: max(sort_key(zxid, number)),
                is_ephemeral: arg_max({IS_EPHEMERAL}, sort_key(zxid, number))
            FROM changes SEMI JOIN candidates USING (path_hash) WHERE kind = 'created' AND zxid <= {max_zxid:d}
            GROUP BY parent, name, if(zxid < {min_zxid:d}, NULL, sort_key(zxid, number))
        )
        SELECT sort_key(zxid, number) FROM (SELECT *, key: sort_key(zxid, number) FROM candidates)
        ASOF JOIN creations USING (parent, name, key) WHERE is_ephemeral
    )"""
