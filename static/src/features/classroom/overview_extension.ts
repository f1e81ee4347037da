import { extendOverview } from "../overview";
import { getClassSummary } from "./class_summary";
import { isQuestionOpen } from "./open_question";
import { getRecentRun, isScenarioActive } from "./scenario_run";

/** The parent znode of the phones' leader election. */
const CLASS_GROUP_PATH = "/class";

extendOverview({
  hidesExplanations: isQuestionOpen,
  hidesAddButton: isScenarioActive,
  getStorageWrites: (view) => getRecentRun(view)?.writes ?? [],
  getGroupSummary: ({ diagram, classroom, now }) =>
    diagram?.group === CLASS_GROUP_PATH && classroom?.admission ? getClassSummary(classroom, diagram, now) : null,
});
