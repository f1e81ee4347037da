import { type ApiClient, fetchInviteUrl, type Outcome } from "../../api/client";
import type { Participation } from "../../live/view";

/**
 * The name of the current user's phone, and the user's answer. They are loaded from the REST API, because the
 * `classroom` topic is the same for all viewers and cannot say which phone is this user's.
 *
 * The fields are described in `Participation`. Each is "" until it has a value.
 */
export class ClassParticipation implements Participation {
  phone = "";
  question = "";
  answer = "";
  address = "";

  constructor(
    private readonly api: ApiClient,
    private readonly onChange: () => void,
  ) {}

  async load(isLecturer: boolean): Promise<void> {
    const { ok, value } = await this.api.request("GET", "/api/phones");
    if (ok) {
      this.phone = value.name ?? "";
      this.setAnswer(value.question ?? "", value.answer ?? "");
    }
    if (isLecturer && !this.address) this.address = (await fetchInviteUrl()).url;
    this.onChange();
  }

  /** Shows the answer optimistically. A failed request reverts it, unless the user has chosen another one since. */
  async submitAnswer(question: string, option: string): Promise<Outcome> {
    const { question: previousQuestion, answer: previousAnswer } = this;
    this.setAnswer(question, option);
    this.onChange();
    const outcome = await this.api.request("POST", "/api/phones/answer", { body: { question, option } });
    if (!outcome.ok && this.answer === option) this.setAnswer(previousQuestion, previousAnswer);
    this.onChange();
    return outcome;
  }

  private setAnswer(question: string, answer: string): void {
    this.question = question;
    this.answer = answer;
  }
}
