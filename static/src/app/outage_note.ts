import { html, nothing, type TemplateResult } from "lit";
import { withQuery } from "../api/client";
import { clusterUrl } from "../api/urls";
import { formatPointInTime } from "../format/times";
import { formatStaleLabel, getStaleSince } from "../live/staleness";
import type { ViewState } from "../live/view";

/** Explains what is still available while the ensemble is down and Zooscope's backend serves its last known state. */
export function renderOutageNote(view: ViewState): TemplateResult | typeof nothing {
  const { status, connection, permissions, recording, dispatch } = view;
  const staleSince = getStaleSince(view);
  const isEnsembleDown = staleSince !== null;
  const isBrowserDisconnected = connection.stale;
  // In the teaching lab, these pages demonstrate the outage itself, and need the space for their diagram or QR code.
  const isDemonstration = status?.lab && (view.page === "overview" || view.page === "classroom");
  if (!isEnsembleDown || isBrowserDisconnected || isDemonstration) return nothing;
  // The backend has no znodes if it was started during the outage.
  const hasLoadedTree = Boolean(status?.znodes);
  if (hasLoadedTree) {
    return html`<span class="outage-note"
      ><b>${formatStaleLabel(view)}</b> You can still browse, search and export.</span
    >`;
  }
  const seek = (): void => dispatch({ type: "seek", at: staleSince });
  const exportUrl = clusterUrl(withQuery("/api/export", { path: "/" }));
  return html`<span class="outage-note">
    Zooscope was started during the outage. Its history ends at ${formatPointInTime(staleSince, view.serverNow)}.
    ${recording ? html`<button class="btn-small" @click=${seek}>Show last recorded state</button>` : nothing}
    ${permissions.has("subtree.export") ? html`<a class="btn-small" href=${exportUrl} download>Export it</a>` : nothing}
  </span>`;
}
