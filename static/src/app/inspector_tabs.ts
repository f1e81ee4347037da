import type { Selection } from "../live/location";

/**
 * The two tabs of the inspector, which is the side panel with the details of the selection. Each tab keeps the last
 * selected item of its kind, so that a znode and its owner are both one click away.
 */
export interface InspectorTabs {
  /** An item from the diagram: a node (client process) or a server. */
  diagram: Extract<Selection, { kind: "node" | "server" }> | null;
  znode: Extract<Selection, { kind: "znode" }> | null;
}

export const NO_TABS: InspectorTabs = { diagram: null, znode: null };

/** Records a selection. Clearing the selection closes both tabs. */
export function updateTabs(tabs: InspectorTabs, selection: Selection): InspectorTabs {
  if (!selection) return NO_TABS;
  return selection.kind === "znode" ? { ...tabs, znode: selection } : { ...tabs, diagram: selection };
}
