import type { Outcome } from "../../api/client";
import type { PhoneResponse, VoteRequest } from "../../api/endpoints";
import type { ApiPath } from "../../api/types";
import type { Classroom, Problem } from "../../live/protocol";

/** After a restart of the class, phones rejoin at random times within this window to avoid a thundering herd. */
const REJOIN_WINDOW_MS = 2_000;

export type PhoneAction = "join" | "leave" | "crash";

export interface PhoneSessionOptions {
  post(path: Extract<ApiPath<"POST">, `/api/phones${string}`>, body?: VoteRequest): Promise<Outcome<PhoneResponse>>;
  onChange(): void;
  onWatchFired(): void;
  schedule(callback: () => void, delayMs: number): void;
}

/** A phone's membership in the class. It joins automatically, and rejoins if the class restarts. */
export class PhoneSession {
  /** The name that the class has assigned, or "" before the first join. */
  name = "";
  /** Why the last request failed. */
  problem: Problem | null = null;
  isBusy = false;
  /** Whether the phone should have a ZooKeeper session. It is false after leaving or crashing on purpose. */
  wantsSession = false;
  private vote = { question: "", option: "" };
  private lastFiredAt: number | undefined;
  private isJoinThrottled = false;

  constructor(private readonly options: PhoneSessionOptions) {}

  async run(action: PhoneAction): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    this.options.onChange();
    const { ok, value, problem } = await this.options.post(action === "join" ? "/api/phones" : `/api/phones/${action}`);
    if (ok) {
      this.name = value.name ?? "";
      this.vote = { question: value.question ?? "", option: value.answer ?? "" };
    }
    this.problem = ok ? null : problem;
    if (action !== "join") this.wantsSession = false;
    else if (ok) this.wantsSession = true;
    this.isBusy = false;
    this.options.onChange();
  }

  /** Returns the ID of the option that this phone chose for a question, or "" if it has not answered. */
  getAnswer(questionId: string | undefined): string {
    return questionId === this.vote.question ? this.vote.option : "";
  }

  /** Shows the answer optimistically. A failed request clears it, unless the user has chosen another one since. */
  async submitAnswer(question: string, option: string): Promise<void> {
    this.vote = { question, option };
    this.options.onChange();
    const { ok, problem } = await this.options.post("/api/phones/answer", { question, option });
    this.problem = ok ? null : problem;
    if (!ok && this.vote.option === option) this.vote.option = "";
    this.options.onChange();
  }

  /** Handles a new value of the `classroom` topic: joins the class if necessary, and reports a fired watch. */
  update(classroom: Classroom): void {
    // The class is reachable again, so this error is out of date.
    if (classroom.admission && this.problem?.code === "no-lab") this.problem = null;
    const phone = classroom.phones?.[this.name];
    if (!phone) {
      const wantsToJoin = this.wantsSession || !this.name;
      const canJoin = classroom.admission === "open" && !this.isBusy && !this.isJoinThrottled && !this.problem;
      if (wantsToJoin && canJoin) this.joinAutomatically();
      return;
    }
    if (phone.fired_at !== undefined && phone.fired_at !== this.lastFiredAt) {
      this.lastFiredAt = phone.fired_at;
      this.options.onWatchFired();
    }
    // A phone that lost its session unintentionally should get a new one.
    this.wantsSession = phone.state !== "gone" || phone.reason === "asleep" || phone.reason === "lost";
  }

  private joinAutomatically(): void {
    this.isJoinThrottled = true;
    const endThrottling = () => this.options.schedule(() => (this.isJoinThrottled = false), REJOIN_WINDOW_MS);
    const join = () => void this.run("join").finally(endThrottling);
    // If this phone had joined before, the class has restarted and all other phones are rejoining too.
    if (this.name) this.options.schedule(join, Math.random() * REJOIN_WINDOW_MS);
    else join();
  }
}
