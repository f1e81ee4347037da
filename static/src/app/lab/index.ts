// The parts of the lab and classroom features that the app uses. Import this module only through `lab_loader.ts`, so
// that it is loaded on demand.
export {
  hideAnswers,
  isQuestionOpen,
  renderFollowBar,
  renderProjectorView,
  renderQuestionPanel,
} from "../../features/classroom";
export * from "../../features/lab";
export { LabController } from "./lab_controller";
