// Shows the lecturer's multiple-choice question, and later its result, on a student's phone.
import { html, nothing, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";
import type { Question } from "../../live/protocol";
import { getQuestionText } from "./question_text";
import { countVotes } from "./votes";
import "./phone_question.css";

/** Renders an open question with a button for each option. `answer` is the chosen option's ID, or "" if none is. */
export function renderPhoneQuestion(
  question: Question,
  answer: string,
  onAnswer: (optionId: string) => void,
): TemplateResult {
  const voteCount = countVotes(question);
  const participantCount = Math.max(question.participant_count ?? 0, voteCount);
  const buttons = Object.entries(question.options).map(
    ([optionId, label]) =>
      html`<button type="button" aria-pressed=${answer === optionId} @click=${() => onAnswer(optionId)}>
        <i>${optionId}</i><span>${label}</span>
      </button>`,
  );
  return html`<h1 class="phone-question">${getQuestionText(question)}</h1>
    <div class="phone-options">${buttons}</div>
    <div class="phone-answered">
      <progress max=${Math.max(1, participantCount)} value=${voteCount} aria-hidden="true"></progress>
      ${formatCount(voteCount)} of ${formatCount(participantCount)} have answered.
      ${answer ? "You can change your answer until voting closes." : nothing}
    </div>`;
}

/** Renders whether the student was right, once the correct answer is known. */
export function renderQuestionResult(question: Question | undefined, answer: string): TemplateResult | typeof nothing {
  if (!question?.correct || question.open) return nothing;
  const verdict =
    answer === question.correct
      ? html`<b>You were right.</b>`
      : html`${answer ? "Not quite. " : nothing}The answer: <b>${question.options[question.correct]}</b>.`;
  return html`<p class="phone-result" role="status">${verdict} ${question.explanation}</p>`;
}
