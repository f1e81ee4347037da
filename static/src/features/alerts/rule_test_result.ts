import { html, nothing, type TemplateResult } from "lit";
import type { RuleTestResult } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { note } from "../../ui/form";

/** Shows whether the condition of a tested alert rule is met, and whether the test notifications were delivered. */
export function renderTestResult(result: RuleTestResult): TemplateResult {
  // Each receiver maps to an error message, or to "" on success.
  const deliveries = Object.entries(result.deliveries ?? {});
  const failures = deliveries.filter(([, error]) => error);
  const successCount = deliveries.length - failures.length;
  const successMessage = `Test notification delivered to ${pluralize(successCount, "receiver")}.`;
  return html`<div role="status">
    ${note("plain", html`Fires if ${escapeInvisible(result.description)}. ${renderEvaluation(result)}`)}
    ${successCount > 0 ? note("plain", successMessage) : nothing}
    ${failures.map(([receiver, error]) =>
      note("problem", html`Delivery to <b>${escapeInvisible(receiver)}</b> failed: ${escapeInvisible(error)}.`),
    )}
  </div>`;
}

function renderEvaluation({ has_data: hasData, messages = [] }: RuleTestResult): unknown {
  if (!hasData) return "There is no data to evaluate it.";
  if (!messages.length) return "The condition is not met.";
  return html`The condition is met: <b>${escapeInvisible(messages.join(" "))}</b>`;
}
