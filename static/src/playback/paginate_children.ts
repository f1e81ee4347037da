import { sequenceNumber } from "../format/sequential_names";
import type { Children, Row } from "../live/protocol";
import { CHILD_ROWS, type ChildOrder } from "../live/topics";

/** A znode's children before they are sorted and divided into pages. */
export type AllChildren = Omit<Children, "order" | "offset">;

/** The ascending sort key for each order. Ties are broken by name. */
const SORT_KEYS: Record<ChildOrder, (row: Row) => number | bigint> = {
  name: () => 0,
  number: ({ name }) => sequenceNumber(name) ?? Infinity,
  newest: ({ czxid }) => -BigInt(czxid || 0),
  size: ({ size = 0 }) => -size,
};

/** Filters, sorts and paginates children as the backend does. The result's `order` lists the page's names. */
export function paginateChildren(allChildren: AllChildren, query: URLSearchParams): Children {
  const getSortKey = SORT_KEYS[(query.get("order") ?? "name") as ChildOrder];
  const filter = query.get("filter") ?? "";
  const offset = Number(query.get("offset") ?? 0);
  const limit = Number(query.get("limit") ?? CHILD_ROWS);
  const rows = Object.values(allChildren.rows).filter(({ name }) => name.includes(filter));
  const sorted = rows
    .map((row) => ({ row, key: getSortKey(row) }))
    .sort((a, b) => {
      if (a.key < b.key) return -1;
      if (a.key > b.key) return 1;
      return a.row.name < b.row.name ? -1 : 1;
    });
  const pageRows = sorted.slice(offset, offset + limit).map(({ row }) => row);
  const deletedChildren = Object.fromEntries(
    Object.entries(allChildren.deleted ?? {}).filter(([name]) => name.includes(filter)),
  );
  return {
    ...allChildren,
    total: rows.length,
    offset,
    order: pageRows.map(({ name }) => name),
    rows: Object.fromEntries(pageRows.map((row) => [row.name, row])),
    deleted: deletedChildren,
  };
}
