// Multiple-choice questions on which the class votes: asking one, showing it, and hiding whatever would give away the
// answer.
//
// A question's `source` is the lecturer or a scenario. It is `open` while students can vote. Once the answer has been
// revealed, `correct` is the ID of the correct option.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { formatCount, pluralize } from "../../format/numbers";
import type { Node, Question, Quorum } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form";
import { textField } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import { countVotes, getQuestionText, isLongQuestion } from "./question_text";
import "./questions.css";

/** Returns the question on which the students are voting right now, even if the page is replaying an earlier time. */
function getOpenQuestion(view: ViewState): Question | null {
  const classroom = view.playback ? view.store.live.value("classroom") : view.classroom;
  return classroom?.question?.open ? classroom.question : null;
}

/** Whether the class is voting. */
export const isQuestionOpen = (view: ViewState): boolean => getOpenQuestion(view) !== null;

/** Removes what could reveal the answer to an open question: the summary, the election order and the quorum size. */
export function hideAnswers<View extends ViewState>(view: View): View {
  if (!isQuestionOpen(view)) return view;
  const { diagram, ensemble } = view;
  return {
    ...view,
    summary: null,
    diagram: diagram && { ...diagram, successor: "", nodes: mapValues(diagram.nodes, withoutPosition) },
    ensemble: ensemble && {
      ...ensemble,
      // Pretending that the membership is unknown hides the size of the majority.
      quorum: { ...ensemble.quorum, membership_known: false, message: describeQuorumWithoutSize(ensemble.quorum) },
      // `quorum_critical` would reveal which servers the quorum depends on.
      servers: mapValues(ensemble.servers, (server) => ({ ...server, quorum_critical: false })),
    },
  };
}

function withoutPosition(node: Node): Node {
  const copy = { ...node };
  delete copy.position;
  return copy;
}

/**
 * Returns a replacement for the quorum's message, such as "needs 2 of 3, has 1", that does not reveal how many servers
 * are needed. The UI shows it next to the label "Quorum", or after "the ensemble". `up` counts the servers that are
 * known to be up, and `uncertain` means that the state of some other servers is unknown.
 */
function describeQuorumWithoutSize({ has_quorum, uncertain, up, required }: Quorum): string {
  if (has_quorum) return "holds";
  if (uncertain) return `has ${up || "none"} confirmed`;
  return up < required ? `has ${up || "none"} up` : "has no leader";
}

function mapValues<Value>(record: Readonly<Record<string, Value>>, transform: (value: Value) => Value) {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, transform(value)]));
}

/** What the user can do with a question. A question that is replayed from the recording is read-only. */
type QuestionAccess = "moderate" | "vote" | "read";

/**
 * Renders the current question. The vote counts are hidden until voting closes, so that students decide independently.
 *
 * A compact panel shares the page with other content, and lists the options only while the user can choose one.
 */
export function renderQuestionPanel(view: ViewState, { isCompact = false } = {}): TemplateResult | typeof nothing {
  // Even while the page shows an earlier time, a question that is open right now takes precedence over a recorded one.
  const question = getOpenQuestion(view) ?? view.classroom?.question;
  // A scenario shows its own questions.
  if (!question || question.source === "scenario") return nothing;
  const access = getAccess(view);
  const isChoicePending = question.open || (access === "moderate" && needsCorrectAnswer(question));
  const showsOptions = !isCompact || isChoicePending;
  const correctAnswer = isCompact && question.correct ? html`<b>${question.options[question.correct]}</b>. ` : nothing;
  const options = Object.keys(question.options).map(
    (optionId) =>
      html`<li class=${question.correct === optionId ? "is-correct" : ""}>
        ${renderOption(view, question, optionId, access)} ${question.open ? nothing : renderVoteBar(question, optionId)}
      </li>`,
  );
  return html`<section
    class="question-panel"
    data-compact=${isCompact}
    data-long=${isLongQuestion(question)}
    data-open=${question.open === true}
    aria-label="Question"
  >
    <header>
      <div>
        <h2>${getQuestionText(question)}</h2>
        <p role="status">${correctAnswer}${renderStatus(question)}</p>
      </div>
      ${access === "moderate" ? renderLecturerControls(view, question) : nothing}
    </header>
    ${
      showsOptions
        ? html`<ol>
            ${options}
          </ol>`
        : nothing
    }
  </section>`;
}

function getAccess(view: ViewState): QuestionAccess {
  const showsPast = Boolean(view.playback);
  if (!showsPast) return view.permissions.has("scenario.run") ? "moderate" : "vote";
  const isRecordedQuestion = getOpenQuestion(view) === null;
  if (isRecordedQuestion) return "read";
  // The question is open right now. `view.permissions` is empty while the page shows the past, so use the role.
  return view.role === "operator" || view.role === "admin" ? "moderate" : "vote";
}

/** Whether the lecturer still has to mark the correct answer. */
function needsCorrectAnswer({ open, correct }: Question): boolean {
  return !open && !correct;
}

/** Renders the progress or the result of the vote. `question.answers` maps each option's ID to its number of votes. */
function renderStatus(question: Question): unknown {
  const { correct, explanation = "", participant_count: participantCount = 0, answers = {} } = question;
  const voteCount = countVotes(question);
  if (correct) {
    const score = `${formatCount(answers[correct] ?? 0)} of ${formatCount(voteCount)} answered correctly. `;
    return voteCount > 0 ? score + explanation : explanation;
  }
  if (question.open)
    return html`<span class="nowrap"
      >${formatCount(voteCount)} of ${formatCount(participantCount)} have answered.</span
    >`;
  return "Voting is closed.";
}

function renderOption(view: ViewState, question: Question, optionId: string, access: QuestionAccess): TemplateResult {
  const correctMarker = question.correct === optionId ? html`<span class="visually-hidden"> (correct)</span>` : nothing;
  const label = html`${question.options[optionId]}${correctMarker}`;
  if (access === "moderate" && needsCorrectAnswer(question)) {
    const markCorrect = () =>
      view.dispatch({ type: "classroom-action", act: "question/close", body: { correct: optionId } });
    return html`<button type="button" data-tooltip="Mark as correct" @click=${markCorrect}>${label}</button>`;
  }
  if (access === "vote" && question.open) {
    const isChosen = view.participation.getAnswer(question.id) === optionId;
    const vote = () => view.dispatch({ type: "answer-question", question: question.id, option: optionId });
    return html`<button type="button" aria-pressed=${isChosen} @click=${vote}>${label}</button>`;
  }
  return html`<span class="option">${label}</span>`;
}

function renderVoteBar(question: Question, optionId: string): TemplateResult {
  const votes = question.answers?.[optionId] ?? 0;
  const width = `${(votes / Math.max(1, countVotes(question))) * 100}%`;
  return html`<span class="vote-bar"><s style=${styles({ width })}></s><b>${pluralize(votes, "vote")}</b></span>`;
}

function renderLecturerControls(view: ViewState, question: Question): TemplateResult {
  const { open, correct } = question;
  const renderButton = (action: "close" | "skip", className: string, content: unknown) =>
    html`<button
      type="button"
      class=${className}
      ?disabled=${view.connection.stale}
      @click=${() => view.dispatch({ type: "classroom-action", act: `question/${action}` })}
    >
      ${content}
    </button>`;
  // The action "skip" dismisses the question, whether or not it was answered.
  const dismissButton = renderButton("skip", "btn-quiet", correct ? "Close" : "Skip question");
  return html`<div class="question-actions">
    ${open ? renderButton("close", "question-primary", html`${icon("i-play")}Close voting`) : nothing}
    ${needsCorrectAnswer(question) ? html`<span>Select the correct answer.</span>` : nothing} ${dismissButton}
  </div>`;
}

const OPTION_LETTERS = ["a", "b", "c", "d"];
const OPTIONS_HINT = "Two options are enough. You mark the correct one after the vote.";

/** Lets the lecturer ask the class a multiple-choice question. */
@customElement("zs-question-dialog")
export class QuestionDialog extends Dialog {
  readonly kind = "ask";

  @state() private question = "";
  @state() private options = OPTION_LETTERS.map(() => "");

  private readonly form = new FormController(this, {
    describe: () => "Ask a question",
    isValid: () => this.question.trim() !== "" && this.filledOptions.length > 1,
    send: () =>
      this.services.api.request("POST", "/api/classroom/question", {
        body: { text: this.question, options: this.filledOptions },
      }),
    onSuccess: () => this.close(),
  });

  override get isDirty(): boolean {
    return this.question !== "" || this.filledOptions.length > 0;
  }

  private get filledOptions(): string[] {
    return this.options.map((option) => option.trim()).filter(Boolean);
  }

  protected override render(): TemplateResult {
    const questionField = textField({
      label: "Question",
      value: this.question,
      placeholder: "Who is the next leader?",
      autofocus: true,
      mono: false,
      onInput: (value) => (this.question = value),
    });
    const optionFields = this.options.map((option, index) =>
      textField({
        label: `Option ${OPTION_LETTERS[index]}`,
        value: option,
        hint: index === this.options.length - 1 ? OPTIONS_HINT : undefined,
        mono: false,
        onInput: (value) => (this.options = this.options.with(index, value)),
      }),
    );
    return this.form.render(
      html`<h2 id="dialog-title">Ask a question</h2>
        ${questionField}${optionFields}`,
      { label: "Ask" },
    );
  }
}
