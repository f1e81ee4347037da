export { ProductionOverview } from "./page";
export { describeQuorum } from "./quorum_tile";
