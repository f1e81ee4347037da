import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { Question, ScenarioQuestion, ScenarioRun, Step } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { Draft } from "../../ui/draft";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import { renderResetLabButton } from "../actions";
import { countVotes } from "../classroom";
import { renderPicture } from "./scenario_picture";
import { CLIENT_TEST, getNextScenario, getShownRun, getStepCommand, isLastStep } from "./scenario_run";
import "./scenario_player.css";

const STEP_LABELS: Partial<Record<Step["kind"], string>> = { conclusion: "Conclusion", failure: "Failed" };

/** Shows the current step of a scenario like a slide. Everyone sees the same step, and an operator changes it. */
@customElement("zs-scenario-player")
export class ScenarioPlayer extends AppComponent {
  /** The number of steps, which is known only in a recorded course, and otherwise 0. */
  @property({ attribute: false }) stepCount = 0;
  /** The index of the option that this user chose, by `getQuestionKey`. */
  private readonly predictions = new Draft<Record<string, number>>(this, "scenario.predictions", {});

  protected override render(): TemplateResult | typeof nothing {
    const run = getShownRun(this.view);
    if (!run) return nothing;
    const { step } = run;
    return html`<article class="player" data-kind=${step?.kind ?? nothing} data-step=${step?.number ?? 0}>
      <header>
        <h1>${run.title}</h1>
        <span class="player-position">${step && this.formatPosition(step)}</span>
        <span class="player-activity" role="status">${run.activity && `${escapeInvisible(run.activity)}…`}</span>
        ${this.isPresenter ? this.renderControls(run) : nothing}
      </header>
      <div class="player-text" aria-live="polite">${step && this.renderText(run, step)}</div>
      <div class="player-picture">${step && renderPicture(step.picture, this.view.presentationMode)}</div>
    </article>`;
  }

  private formatPosition({ kind, number }: Step): string {
    const label = STEP_LABELS[kind];
    if (!this.stepCount) return label ?? `Step ${number}`;
    return `${label ? `${label}, step` : "Step"} ${number} of ${this.stepCount}`;
  }

  private get isPresenter(): boolean {
    return this.view.permissions.has("scenario.run");
  }

  /** The buttons are never `disabled`, because they would lose the focus. */
  private renderControls(run: ScenarioRun): TemplateResult {
    const isLast = isLastStep(run.step);
    const advance = (): void => (isLast ? this.exit(run) : this.move(1));
    const exit = html`<button class="btn-line" @click=${() => this.exit(run)}>${icon("i-x")}Exit</button>`;
    const retry = html`<button class="btn-line" @click=${() => this.startAfter(run, run.name)}>
      ${icon("i-undo")}Try again
    </button>`;
    const next = run.step?.kind === "conclusion" ? getNextScenario(this.view, run.name) : undefined;
    const startNext = (): void => this.startAfter(run, next!.name);
    const hasFailed = run.step?.kind === "failure";
    return html`<div class="player-controls">
      ${isLast ? nothing : exit} ${hasFailed ? renderResetLabButton(this.view) : nothing}
      ${hasFailed && run.name !== CLIENT_TEST ? retry : nothing}
      <button
        class="btn-line"
        data-repeatable
        aria-disabled=${!getStepCommand(this.view, -1)}
        @click=${() => this.move(-1)}
      >
        ${icon("i-left")}Back
      </button>
      <button class="btn-line player-next" aria-disabled=${Boolean(run.activity)} @click=${advance}>
        ${isLast ? "Finish" : html`Next${icon("i-right")}`}
      </button>
      ${next && html`<button class="btn-line" @click=${startNext}>Next: ${next.title}${icon("i-right")}</button>`}
    </div>`;
  }

  private renderText(run: ScenarioRun, { kind, text, question, definitions }: Step): TemplateResult {
    if (kind === "answer") return this.renderAnswer(run, question!, text);
    const terms = definitions?.split("*").map((part, index) => (index % 2 ? html`<dfn>${part}</dfn>` : part));
    const prompt = kind === "question" ? html` <b>${escapeInvisible(question!.text)}</b>` : nothing;
    return html`<p class="player-sentence">${escapeInvisible(text)}${prompt}</p>
      ${question && this.renderChoices(run, question)}
      ${terms && html`<p class="player-note player-definitions">${terms}</p>`}`;
  }

  /** A presenter's choice also advances. Anyone else's is a vote, whose distribution stays hidden until the answer. */
  private renderChoices(run: ScenarioRun, question: ScenarioQuestion): TemplateResult {
    const key = getQuestionKey(run, question);
    const poll = this.getOpenPoll(question);
    const choose = (index: number): void => {
      this.predictions.value = { ...this.predictions.value, [key]: index };
      if (this.isPresenter) this.move(1);
      else if (poll)
        this.view.dispatch({ type: "answer-question", question: poll.id, option: Object.keys(poll.options)[index]! });
    };
    const options = question.options.map(
      (option, index) =>
        html`<button aria-pressed=${this.getPrediction(run, question) === index} @click=${() => choose(index)}>
          ${escapeInvisible(option)}
        </button>`,
    );
    const turnout = poll?.participant_count ? `${countVotes(poll)} of ${poll.participant_count} have answered.` : "";
    return html`<div class="player-options" role="group" aria-label="Your prediction">${options}</div>
      <p class="player-note" aria-live="off">${turnout}</p>`;
  }

  private renderAnswer(run: ScenarioRun, question: ScenarioQuestion, text: string): TemplateResult {
    const { correct, votes = [] } = question;
    const predicted = this.getPrediction(run, question);
    const voteCount = votes.reduce((sum, count) => sum + count, 0);
    const options = question.options.map((option, index) => {
      const verdict = index === correct ? "right" : index === predicted ? "wrong" : "other";
      const count = votes[index] ?? 0;
      return html`<li data-verdict=${verdict}>
        ${icon(index === correct ? "i-check" : "i-x")}
        <span class="visually-hidden">${index === correct ? "Right:" : "Wrong:"}</span> ${escapeInvisible(option)}
        ${
          voteCount
            ? html`<small>${pluralize(count, "vote")}</small
                ><s style=${styles({ width: `${(100 * count) / voteCount}%` })}></s>`
            : nothing
        }
      </li>`;
    });
    const verdict =
      predicted === correct
        ? html`<b data-verdict="right">You were right.</b>`
        : html`<b data-verdict="wrong">Not quite.</b>`;
    return html`<p class="player-question">${escapeInvisible(question.text)}</p>
      <ul class="player-options">
        ${options}
      </ul>
      <p class="player-sentence">${escapeInvisible(text)}</p>
      <p class="player-note">${predicted === undefined ? nothing : verdict} ${question.explanation}</p>`;
  }

  /** While the class has the question, a student's prediction is the vote that counts. It survives a reload. */
  private getPrediction(run: ScenarioRun, question: ScenarioQuestion): number | undefined {
    const poll = this.view.classroom?.question;
    if (this.isPresenter || poll?.text !== question.text) return this.predictions.value[getQuestionKey(run, question)];
    const index = Object.keys(poll.options).indexOf(this.view.participation.getAnswer(poll.id));
    return index < 0 ? undefined : index;
  }

  private getOpenPoll({ text }: ScenarioQuestion): Question | null {
    const poll = this.view.classroom?.question;
    return poll?.open && poll.text === text && !this.view.playback ? poll : null;
  }

  private move(direction: -1 | 1): void {
    const command = getStepCommand(this.view, direction);
    if (command) this.view.dispatch(command);
  }

  private startAfter(run: ScenarioRun, name: string): void {
    this.view.dispatch({ type: "switch-scenario", run, name });
  }

  /** Resets the lab, and returns to the list from which the scenario was started. */
  private exit({ name }: ScenarioRun): void {
    this.view.dispatch({ type: "run-action", method: "scenario.reset", id: name });
    this.view.dispatch({ type: "navigate", page: "lab" });
    this.services.query.setParam("tab", name === CLIENT_TEST ? "tracing" : null);
  }
}

const getQuestionKey = ({ run }: ScenarioRun, { number }: ScenarioQuestion): string => `${run} ${number}`;

export const renderScenarioPlayer = (stepCount = 0): TemplateResult =>
  html`<zs-scenario-player .stepCount=${stepCount}></zs-scenario-player>`;
