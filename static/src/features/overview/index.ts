export { renderAcceptButton, renderActionList } from "./action_list";
export {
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
export { formatGroupKind } from "./labels";
export { getShortLabels } from "./short_labels";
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
export { forecastQuorum } from "./quorum_forecast";
export { getConfirmationParagraphs } from "./server_confirmation";
export { describeServerAction, getRemovalBlocker } from "./server_consequences";
export { formatRole, formatRoleDuration, formatServerAddress, ROLE_LABELS, sortServers } from "./server_status";
export { hasApplicationList, showsApplicationPage } from "./has_application_list";
export { withGroupSummary } from "./group_summary";
export { getSummaryAt, HIGHLIGHT_LEAD_MS } from "./playback_summary";
export { getNextEntryId, getSummaryPosition } from "./summary_entries";
export { SummaryPanel } from "./summary_panel";
export { isStepNumber } from "./sentence_phrases";
export { toPlainText } from "./summary_sentence";
export { TimelinePanel } from "./timeline_panel";
export { formatTaskRate } from "./workload_status";
