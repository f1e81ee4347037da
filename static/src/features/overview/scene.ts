import type { Diagram } from "../../live/protocol";
import type { BoundingBox } from "./geometry";
import type { NodeText } from "./node_text";
import type { ServerBox } from "./server_layout";
import type { SessionLine } from "./session_lines";
import type { SlotGrid } from "./slot_grid";
import type { WriteCard } from "./storage";
import type { WatchArc } from "./watch_arcs";
import type { WorkloadBar } from "./workload_bar_values";

/** The positioned elements of the overview's diagram. The maps are keyed by the ID of a node (a client process). */
export interface DiagramScene {
  diagram: Diagram | null;
  slots: SlotGrid;
  texts: ReadonlyMap<string, NodeText>;
  sessionLines: readonly SessionLine[];
  serverBoxes: readonly ServerBox[];
  watchArcs: readonly WatchArc[];
  writeCards?: readonly WriteCard[];
  workloadBars?: ReadonlyMap<string, WorkloadBar>;
  now: number;
  bounds: BoundingBox;
}
