import "./overview_extension";

export { formatEndpoint, formatPeer, getPartitionConfirmation, getQuorumWarning, type PartitionRequest } from "./links";
export { describeHealResult, renderFaultBanner } from "./faults";
export { renderLabPage } from "./lab_page";
export { renderResetBar, renderScenarioBar } from "./scenario_bar";
export { renderScenarioPlayer } from "./scenario_player";
export { CLIENT_TEST, getStepCommandForKey, isLabBusy } from "./scenario_run";
