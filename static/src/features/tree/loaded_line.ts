import type { Row } from "../../live/protocol";
import type { SelectedZnode } from "../znodes";
import type { TreeLine } from "./layout";

/** A line of the flattened tree that shows a znode whose details (`row`) have been loaded. */
type LoadedLine = Extract<TreeLine, { kind: "znode" }> & { path: string; row: Row };

export function isLoaded(line: TreeLine | undefined): line is LoadedLine {
  return line?.kind === "znode" && line.row !== null;
}

export function toSelectedZnode({ path, row }: LoadedLine): SelectedZnode {
  return { path, version: row.version ?? 0, czxid: row.czxid ?? "", children: row.children ?? 0 };
}
