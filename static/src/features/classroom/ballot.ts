import type { Outcome } from "../../api/client";
import type { AnswerQuestion, ParticipantIdentity } from "../../api/endpoints";
import type { Question } from "../../live/protocol";
import { countVotes } from "./question_text";

/** A user's own votes. The classroom's topic is the same for all users, so only the REST API reports them. */
export class Ballot {
  /** The options that the server has counted, by question ID. A scenario can interrupt the lecturer's question. */
  private readonly counted = new Map<string, string>();
  private pending: AnswerQuestion | null = null;
  /** Votes are sent one at a time, because a changed vote could otherwise overtake the one that it replaces. */
  private lastRequest: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly send: (vote: AnswerQuestion) => Promise<Outcome<ParticipantIdentity>>,
    private readonly onChange: () => void,
  ) {}

  /** Returns the ID of the chosen option, or "". */
  getAnswer(questionId = ""): string {
    return this.pending?.question === questionId ? this.pending.option : (this.counted.get(questionId) ?? "");
  }

  record({ question, answer }: ParticipantIdentity): void {
    if (question && answer) this.counted.set(question, answer);
  }

  /** Remembers a question. Returns true if it is new to this page but already has votes, one of which may be the user's. */
  noteQuestion(question: Question | undefined): boolean {
    if (!question || this.counted.has(question.id)) return false;
    this.counted.set(question.id, "");
    return countVotes(question) > 0;
  }

  /** Shows the vote at once. If it fails, the vote that still counts is shown again. */
  async submit(question: string, option: string): Promise<Outcome> {
    const vote = { question, option };
    this.pending = vote;
    this.onChange();
    const request = this.lastRequest.then(() => this.send(vote));
    this.lastRequest = request;
    const outcome = await request;
    if (outcome.ok) this.counted.set(question, option);
    if (this.pending === vote) this.pending = null;
    this.onChange();
    return outcome;
  }
}
