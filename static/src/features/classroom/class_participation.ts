import type { ApiClient } from "../../api/client";
import type { Participation } from "../../live/view";
import { Ballot } from "./ballot";

/**
 * The current user's part in the classroom, where students join an election from their phones and answer questions.
 *
 * The classroom state that the server broadcasts is the same for all users and cannot say which phone is this user's.
 * These fields are therefore loaded from the REST API. Each is "" until it has a value.
 */
export class ClassParticipation implements Participation {
  /** The nickname of the user's phone. */
  phone = "";
  /** The URL with which students join. It is loaded only for the lecturer. */
  address = "";
  readonly ballot: Ballot;

  constructor(
    private readonly api: ApiClient,
    private readonly onChange: () => void,
  ) {
    this.ballot = new Ballot((body) => api.request("POST", "/api/phones/answer", { body }), onChange);
  }

  async load(isLecturer: boolean): Promise<void> {
    const { ok, value } = await this.api.request("GET", "/api/phones");
    if (ok) {
      this.phone = value.name ?? "";
      this.ballot.record(value);
    }
    if (isLecturer && !this.address) {
      const invite = await this.api.request("POST", "/api/invite", { body: { values: true } });
      if (invite.ok) this.address = invite.value.url;
    }
    this.onChange();
  }

  getAnswer(questionId: string): string {
    return this.ballot.getAnswer(questionId);
  }
}
