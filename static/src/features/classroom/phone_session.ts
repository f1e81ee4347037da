import type { ApiPath, Outcome } from "../../api/client";
import type { ParticipantIdentity, AnswerQuestion } from "../../api/endpoints";
import type { Classroom, ErrorInfo, Participant } from "../../live/protocol";
import { Ballot } from "./ballot";

/** After the classroom restarts, phones rejoin at random times within this window to avoid a thundering herd. */
const REJOIN_WINDOW_MS = 2_000;

/** An error describes one request, and may stop being true. It is shown this long while the phone is online. */
const ERROR_DURATION_MS = 6_000;

export type PhoneAction = "join" | "leave" | "crash";

export interface PhoneSessionOptions {
  post(
    path: Extract<ApiPath<"POST">, `/api/phones${string}`>,
    body?: AnswerQuestion,
  ): Promise<Outcome<ParticipantIdentity>>;
  /** Asks which phone and vote the user already has. */
  read(): Promise<Outcome<ParticipantIdentity>>;
  /** A user who has only just signed in has neither, which saves a request while hundreds of phones join. */
  isNewUser: boolean;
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
  readonly ballot: Ballot;
  /** Whether `name` and `ballot` agree with the server. They may not after a reload, or after a lost response. */
  identity: "known" | "outdated" | "loading";
  private classroom: Classroom | null = null;
  private failedAt = 0;
  /** When this phone's watch last fired. It is kept so that each firing is reported only once. */
  private lastFiredAt: number | undefined;
  /** True from the start of an automatic join until `REJOIN_WINDOW_MS` after its response. */
  private isJoinThrottled = false;

  constructor(private readonly options: PhoneSessionOptions) {
    this.ballot = new Ballot(
      (vote) => options.post("/api/phones/answer", vote),
      () => options.onChange(),
    );
    this.identity = options.isNewUser ? "known" : "outdated";
  }

  async run(action: PhoneAction): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    this.options.onChange();
    const { ok, value, error } = await this.options.post(action === "join" ? "/api/phones" : `/api/phones/${action}`);
    if (ok) this.setIdentity(value);
    this.setError(error);
    if (action === "join" && ok) this.wantsSession = true;
    if (action !== "join" && ok) this.wantsSession = false;
    this.isBusy = false;
    this.options.onChange();
  }

  async submitAnswer(question: string, option: string): Promise<void> {
    this.setError((await this.ballot.submit(question, option)).error);
    this.options.onChange();
  }

  /** Handles a sign that the server is reachable: drops an old error, and retries whatever it has held up. */
  handleHeartbeat(): void {
    if (Date.now() - this.failedAt > ERROR_DURATION_MS) this.error = null;
    if (this.classroom) this.update(this.classroom);
  }

  /** Handles an update of the classroom's state: joins the election if necessary, and reports a fired watch. */
  update(classroom: Classroom): void {
    // `admission` is "open" or "closed" to new phones while the classroom is running, and empty otherwise.
    if (classroom.admission && classroom.admission !== this.classroom?.admission) this.error = null;
    this.classroom = classroom;
    if (this.ballot.noteQuestion(classroom.question) && this.name) this.identity = "outdated";
    if (classroom.admission && this.identity === "outdated") void this.loadIdentity();
    const phone = classroom.participants?.[this.name];
    if (phone) {
      this.reportFiredWatch(phone);
      const hasZnode = phone.state !== "gone";
      this.wantsSession = hasZnode || hasLeftUnintentionally(phone);
    } else if (classroom.admission === "open" && this.shouldJoin) {
      this.joinAutomatically();
    }
  }

  private async loadIdentity(): Promise<void> {
    this.identity = "loading";
    const { ok, value } = await this.options.read();
    if (!ok) return this.options.schedule(() => (this.identity = "outdated"), REJOIN_WINDOW_MS);
    this.identity = "known";
    this.setIdentity(value);
    // A watch that fired before a reload is no news.
    this.lastFiredAt ??= this.classroom?.participants?.[this.name]?.fired_at;
    if (this.classroom) this.update(this.classroom);
    this.options.onChange();
  }

  private setIdentity(identity: ParticipantIdentity): void {
    this.name = identity.name || this.name;
    this.ballot.record(identity);
  }

  private setError(error: ErrorInfo | null): void {
    this.error = error;
    this.failedAt = Date.now();
    if (error?.code === "unknown") this.identity = "outdated";
  }

  private reportFiredWatch({ fired_at: firedAt }: Participant): void {
    if (firedAt === undefined || firedAt === this.lastFiredAt) return;
    this.lastFiredAt = firedAt;
    this.options.onWatchFired();
  }

  /** Whether to join now, given that the classroom does not list this phone. */
  private get shouldJoin(): boolean {
    if (this.isBusy || this.isJoinThrottled || this.error || this.identity !== "known") return false;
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
