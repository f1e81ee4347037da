import "./action_menu";
import "./pane";
import "./toolbar";

export type { ActionTarget } from "./actions";
export { DecoderCatalog } from "./decoders";
export { rootBar } from "./action_menu";
export { currentTargets, MAX_SELECTED_ZNODES, type SelectedZnode, ZnodeSelection } from "./selection";
export { renderSessionWatches, WatchQuery } from "./watches";
export { renderWatchesPanel } from "./watches_panel";
export { ZnodeActions } from "./znode_actions";
