import "./overview_extension";

export { formatEndpoint, formatPeer, getPartitionConfirmation, getQuorumWarning, type PartitionRequest } from "./links";
export { describeHealResult, renderFaultBanner } from "./faults";
export { renderLabPage } from "./lab_page";
export { renderScenarioBar } from "./scenario_bar";
export { renderScenarioPlayer } from "./scenario_player";
export { getStepCommand } from "./scenario_run";
