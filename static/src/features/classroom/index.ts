// The phone page must not import this index, which would add the whole dashboard to the phone page's bundle.
import "./overview_extension";

export { ClassParticipation } from "./class_participation";
export { LecturerSync, renderFollowBar } from "./following";
export { hideAnswers, isQuestionOpen, QuestionDialog, renderQuestionPanel } from "./questions";
export { renderProjectorView } from "./projector_view";
export { countVotes } from "./question_text";
