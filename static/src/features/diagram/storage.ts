// Draws the external storage of the fencing scenario, which takes the place of the ensemble. Leaders write to it with a
// fencing token, a number that grows with each new leader, so that the storage can refuse a former leader's writes.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatZxid } from "../../format/numbers";
import type { FencedWrite } from "../../live/protocol";
import { icon } from "../../ui/icons";
import "./storage.css";

/** Renders a card for the latest write of each node. */
export function renderStorage(writes: readonly FencedWrite[]): TemplateResult {
  // Explain the fencing rule only after a write has been refused, because students may be asked to predict the refusal.
  const note = writes.some(({ verdict }) => verdict === "refused")
    ? "rejects any token lower than the highest it has accepted."
    : "is outside ZooKeeper.";
  return html`<div class="band storage">
    <div class="band-columns">${writes.map(renderWrite)}</div>
    <div class="band-title">
      <h2>The storage</h2>
      <p class="band-note">${note}</p>
    </div>
  </div>`;
}

function renderWrite({ node, sequence_number: sequenceNumber, token, verdict = "" }: FencedWrite): TemplateResult {
  const outcome = verdict === "refused" ? html`${icon("i-x")} rejected` : html`${icon("i-check")} accepted`;
  return html`<p class="storage-write" data-verdict=${verdict}>
    <span>${escapeInvisible(node)}’s token</span>
    <b class="token" data-tooltip="The czxid of candidate ${sequenceNumber}: ${formatZxid(token)}">${sequenceNumber}</b>
    ${verdict ? html`<b class="verdict">${outcome}</b>` : nothing}
  </p>`;
}
