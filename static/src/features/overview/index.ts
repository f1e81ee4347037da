export { renderActionList } from "./action_list";
export {
  ACCEPT_ENSEMBLE,
  type Action,
  ADD_NODE,
  ADD_SERVER,
  findAction,
  HEAL_ALL,
  LINK_ACTIONS,
  ROLLING_RESTART,
  SERVER_ACTIONS,
} from "./actions";
export { ChangeTable } from "./change_table";
export { DiagramPanel, renderDiagram } from "./diagram_panel";
export { dismissNodes } from "./dismiss_nodes";
export { extendOverview, type OverviewExtension, overviewHooks } from "./extensions";
export { formatGroupKind, getShortLabels } from "./labels";
export { NodeBar } from "./node_bar";
export { describeNodeKill, describeNodeStop } from "./node_consequences";
export { NodePane } from "./node_pane";
export {
  countVoters,
  describeVoterChange,
  describeVoters,
  getVoters,
  isQuorumLost,
  usesMajorityQuorum,
} from "./quorum";
export {
  describeServerAction,
  forecastQuorum,
  getConfirmationParagraphs,
  getRemovalBlocker,
} from "./server_consequences";
export { formatRole, formatRoleDuration, formatServerAddress, ROLE_LABELS, sortServers } from "./server_status";
export { showsApplicationList, showsApplicationPage } from "./shows_application_list";
export {
  getNextEntryId,
  getSummaryAt,
  getSummaryPosition,
  HIGHLIGHT_LEAD_MS,
  withGroupSummary,
} from "./summary_entries";
export { SummaryPanel } from "./summary_panel";
export { isStepNumber, renderSentence, toPlainText } from "./summary_sentence";
export { TimelinePanel } from "./timeline_panel";
export { formatTaskRate } from "./workload_bar";
