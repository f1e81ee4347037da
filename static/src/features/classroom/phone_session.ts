import type { ApiPath, Outcome } from "../../api/client";
import type { ParticipantIdentity, AnswerQuestion } from "../../api/endpoints";
import type { Classroom, ErrorInfo, Participant } from "../../live/protocol";

/** After the classroom restarts, phones rejoin at random times within this window to avoid a thundering herd. */
const REJOIN_WINDOW_MS = 2_000;

export type PhoneAction = "join" | "leave" | "crash";

export interface PhoneSessionOptions {
  post(
    path: Extract<ApiPath<"POST">, `/api/phones${string}`>,
    body?: AnswerQuestion,
  ): Promise<Outcome<ParticipantIdentity>>;
  onChange(): void;
  onWatchFired(): void;
  schedule(callback: () => void, delayMs: number): void;
}

/**
 * A student's participation in the classroom's leader election, in which the backend holds a ZooKeeper session for each
 * phone. The phone joins automatically, and rejoins if the classroom restarts.
 */
export class PhoneSession {
  /** The nickname that the backend has assigned to this phone, or "" before the first join. */
  name = "";
  /** Why the last request failed. */
  error: ErrorInfo | null = null;
  isBusy = false;
  /** Whether the phone should have a ZooKeeper session. It is false after leaving or crashing on purpose. */
  wantsSession = false;
  /** The IDs of the last quiz question that this phone answered and of the chosen option. */
  private vote = { question: "", option: "" };
  /** When this phone's watch last fired. It is kept so that each firing is reported only once. */
  private lastFiredAt: number | undefined;
  /** True from the start of an automatic join until `REJOIN_WINDOW_MS` after its response. */
  private isJoinThrottled = false;
  /** Answers are sent one at a time, because a changed answer could otherwise overtake the one that it replaces. */
  private lastAnswerRequest: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: PhoneSessionOptions) {}

  async run(action: PhoneAction): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    this.options.onChange();
    const { ok, value, error } = await this.options.post(action === "join" ? "/api/phones" : `/api/phones/${action}`);
    if (ok) {
      this.name = value.name ?? "";
      this.vote = { question: value.question ?? "", option: value.answer ?? "" };
    }
    this.error = ok ? null : error;
    if (action === "join" && ok) this.wantsSession = true;
    if (action === "leave" || action === "crash") this.wantsSession = false;
    this.isBusy = false;
    this.options.onChange();
  }

  /** Returns the ID of the option that this phone chose for a question, or "" if it has not answered. */
  getAnswer(questionId: string | undefined): string {
    return questionId === this.vote.question ? this.vote.option : "";
  }

  /**
   * Submits an answer and shows it at once. If the request fails, the answer is cleared unless it has changed since.
   */
  async submitAnswer(question: string, option: string): Promise<void> {
    this.vote = { question, option };
    this.options.onChange();
    const request = this.lastAnswerRequest.then(() => this.options.post("/api/phones/answer", { question, option }));
    this.lastAnswerRequest = request;
    const { ok, error } = await request;
    this.error = ok ? null : error;
    if (!ok && this.getAnswer(question) === option) this.vote.option = "";
    this.options.onChange();
  }

  /** Handles an update of the classroom's state: joins the election if necessary, and reports a fired watch. */
  update(classroom: Classroom): void {
    // `admission` is "open" or "closed" to new phones while the classroom is running, and empty otherwise.
    const isClassroomRunning = Boolean(classroom.admission);
    // A request fails with "no-lab" while the classroom is unavailable. That error is now obsolete.
    if (isClassroomRunning && this.error?.code === "no-lab") this.error = null;
    const phone = classroom.participants?.[this.name];
    if (phone) {
      this.reportFiredWatch(phone);
      const hasZnode = phone.state !== "gone";
      this.wantsSession = hasZnode || hasLeftUnintentionally(phone);
    } else if (classroom.admission === "open" && this.shouldJoin) {
      this.joinAutomatically();
    }
  }

  private reportFiredWatch({ fired_at: firedAt }: Participant): void {
    if (firedAt === undefined || firedAt === this.lastFiredAt) return;
    this.lastFiredAt = firedAt;
    this.options.onWatchFired();
  }

  /** Whether to join now, given that the classroom does not list this phone. */
  private get shouldJoin(): boolean {
    if (this.isBusy || this.isJoinThrottled || this.error) return false;
    const hasNeverJoined = !this.name;
    return hasNeverJoined || this.wantsSession;
  }

  private joinAutomatically(): void {
    this.isJoinThrottled = true;
    const endThrottling = () => this.options.schedule(() => (this.isJoinThrottled = false), REJOIN_WINDOW_MS);
    const join = () => void this.run("join").finally(endThrottling);
    // If this phone has joined before, the classroom has restarted and all other phones are rejoining too.
    if (this.name) this.options.schedule(join, Math.random() * REJOIN_WINDOW_MS);
    else join();
  }
}

/** Whether the phone's page stopped responding ("asleep"), or its session ended unexpectedly ("lost"). */
function hasLeftUnintentionally({ reason }: Participant): boolean {
  return reason === "asleep" || reason === "lost";
}
