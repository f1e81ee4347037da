import { html, type TemplateResult } from "lit-html";
import { formatCount, pluralize } from "../format/numbers";
import { formatTimeOfDay } from "../format/times";
import type { Overhead } from "../live/protocol";

/** Renders Zooscope's own load on the ensemble, and the result of comparing its copy of the tree with ZooKeeper. */
export function renderOverheadNote(overhead: Overhead): TemplateResult {
  return html`<p class="pane-note">
      Overhead: ${pluralize(overhead.watches ?? 0, "watch", "watches")},
      ${pluralize(Math.round(overhead.requests ?? 0), "request")}/s
    </p>
    <p class="pane-note">Self-check: ${formatSelfCheck(overhead)}</p>`;
}

function formatSelfCheck({ checked = 0, mismatches = 0, last_mismatch_at: lastMismatchAt }: Overhead): string {
  if (checked === 0) return "no samples yet";
  const samples = `${pluralize(checked, "sample")} compared with ZooKeeper`;
  if (mismatches === 0 || lastMismatchAt === undefined) return `${samples}, no mismatches`;
  const mismatchText =
    mismatches === 1
      ? `1 mismatch, at ${formatTimeOfDay(lastMismatchAt)}`
      : `${formatCount(mismatches)} mismatches, the last at ${formatTimeOfDay(lastMismatchAt)}`;
  return (
    `${samples}; ${mismatchText}. Zooscope has corrected the tree. This is a bug in Zooscope. ` +
    `Please report it with the bridge’s log, which names the znode.`
  );
}
