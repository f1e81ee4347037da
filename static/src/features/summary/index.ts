export { getNextEntryId, getSelectedEntry, getSummaryPosition, withGroupSummary } from "./entries";
export { isStepNumber, toPlainText } from "./sentence";
export { type LocatedStep, locateSteps, renderSteps } from "./steps";

/** Defines `<zs-summary>`. Its code is loaded on demand, because only the lab has a summary. */
export const loadSummary = (): Promise<unknown> => import("./panel");
