// Adapts the overview to the classroom.
import { extendOverview, overviewHooks } from "../../live/overview";
import { getClassSummary } from "./latest_event";
import { isQuestionOpen } from "./questions";

/** The parent znode of the phones' leader election. */
const CLASS_GROUP_PATH = "/class";

extendOverview({
  // Explanations could reveal the answer to an open question, or to one that a scenario is about to ask.
  hidesExplanations: (view) => isQuestionOpen(view) || overviewHooks.showsScenario(view),
  // While a class is in progress (`admission` is set), the phones' election gets its own summary of events.
  getGroupSummary: ({ diagram, classroom, now }) =>
    diagram?.group === CLASS_GROUP_PATH && classroom?.admission ? getClassSummary(classroom, diagram, now) : null,
});
