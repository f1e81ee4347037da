export { ProductionOverview } from "./page";
export { describeQuorum } from "./key_metrics";
