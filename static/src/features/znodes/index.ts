import "./action_menu";
import "./pane";

export type { ActionTarget } from "./actions";
export { DecoderCatalog } from "./decoder_catalog";
export { rootBar } from "./root_bar";
export { MAX_SELECTED_ZNODES, type SelectedZnode, ZnodeSelection } from "./selection";
export { renderSessionWatches } from "./session_watches";
export { currentTargets } from "./targets";
export { WatchQuery } from "./watch_query";
export { renderWatchesPanel } from "./watches_panel";
export { ZnodeActions } from "./znode_actions";
