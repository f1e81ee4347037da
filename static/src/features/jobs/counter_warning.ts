import { html, nothing, type TemplateResult } from "lit";
import type { CounterReset, Report } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { note } from "../../ui/form";

/**
 * Warns that a job, such as a copy, cannot preserve the counters with which some parent znodes number their sequential
 * children.
 *
 * Pass `headline: false` if the warning follows the job's status message, which already says that counters are reset.
 */
export function renderCounterWarning(
  report: Report | null | undefined,
  { headline = true } = {},
): TemplateResult | typeof nothing {
  const { counter_resets: resets = [], counter_reset_count: total = 0 } = report ?? {};
  if (!resets.length) return nothing;
  const unlistedCount = total - resets.length;
  const warningTone = "unknown";
  return note(
    warningTone,
    html`${headline ? html`<b>Sequence counters are reset.</b> Queues and locks rely on them. ` : nothing}Before clients
    use these parents, advance each counter by creating and deleting children.${resets.map(renderReset)}
    ${unlistedCount > 0 ? html`<br />And ${formatCount(unlistedCount)} more.` : nothing}`,
  );
}

/** Renders one parent. Its next child will get the number `next`, although numbers up to `highest` have been used. */
function renderReset({ path, next, highest, breaks_order: breaksOrder }: CounterReset): TemplateResult {
  return html`<br /><span class="mono">${escapeInvisible(path)}</span>: continues at ${formatCount(next)} instead of
    ${formatCount(highest + 1)}${breaksOrder ? ", which breaks ordering" : ""}.`;
}
