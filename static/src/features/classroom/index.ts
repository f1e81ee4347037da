// The classroom feature, in which students join a leader election from their phones and answer quiz questions.
//
// The phone page must not import this index, which would add the whole dashboard to the phone page's bundle.
import "./overview_extension";

export { ClassParticipation } from "./class_participation";
export { renderFollowBar } from "./follow_bar";
export { LecturerSync } from "./lecturer_sync";
export { hideAnswers, isQuestionOpen } from "./open_question";
export { renderProjectorView } from "./projector_view";
export { QuestionDialog } from "./question_dialog";
export { renderQuestionPanel } from "./question_panel";
export { describeRun, getRecentRun, getScenarios, isRunActive, isScenarioActive, RECENT_RUN_MS } from "./scenario_run";
export { renderFeaturedTables, renderScenarioTable } from "./scenario_table";
