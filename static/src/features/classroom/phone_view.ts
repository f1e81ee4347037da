import type { Classroom, ErrorInfo } from "../../live/protocol";
import type { PhoneAction } from "./phone_session";

/** The data and callbacks from which the page on a student's phone is rendered. */
export interface PhoneView {
  /** Null until the first data has arrived. */
  classroom: Classroom | null;
  /** The phone's name, or "" before the first join. */
  name: string;
  /** Why the page has no current data, or "" while it is online. */
  offlineReason: string;
  /** Why the last action failed. */
  problem: ErrorInfo | null;
  isBusy: boolean;
  /** Whether the phone should have a session. It is false after the student has deliberately left the election. */
  wantsSession: boolean;
  /** The ID of the option chosen for the current question, or "" if none was chosen. */
  answer: string;
  /** The current time on the backend's clock. */
  now: number;
  onAction: (action: PhoneAction) => void;
  onAnswer: (optionId: string) => void;
  /** Called before the browser navigates to the dashboard to follow the lecturer. */
  onFollow: () => void;
}
