import { html, nothing } from "lit";
import { basePath, clusterUrl } from "../api/urls";
import type { ViewState } from "../live/view";

/**
 * Offers to sign in again while the page is offline. A browser does not report why a WebSocket was refused, so an expired
 * sign-in at a proxy looks like a stopped server. The link opens a new tab, because leaving this one would lose input.
 */
export function renderSignInAgain({ connection, status }: ViewState): unknown {
  if (connection.state !== "OFFLINE" || status?.lab) return nothing;
  if (connection.isForbidden) return html`<a class="link" href="${basePath()}/">Open the start page</a>.`;
  return html`If your sign-in has expired,
    <a class="link" href=${clusterUrl("/")} target="_blank">sign in again in a new tab</a>. This tab then continues,
    with any unsaved edits.`;
}

export function renderSignInLink(): unknown {
  return html`<a class="link" href=${clusterUrl("/")} target="_blank">Sign in again in a new tab</a>, and then retry.
    This tab keeps your input.`;
}
