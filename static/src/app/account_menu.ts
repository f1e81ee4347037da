import { html, svg, type TemplateResult, nothing } from "lit-html";
import { csrfToken } from "../api/csrf";
import { clusterUrl, basePath } from "../api/urls";
import { ROOT } from "../format/paths";
import { type TimeZone, timeZone, switchTimeZone } from "../format/time_zone";
import { formatPrefixes } from "../live/permissions";
import type { ViewState } from "../live/view";

const USER_ICON = html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
  ${svg`<circle cx="8" cy="5.2" r="2.9"></circle><path d="M2.4 14C2.9 10.9 5 9.4 8 9.4S13.1 10.9 13.6 14"></path>`}
</svg>`;
const zoneButton = (zone: TimeZone, label: string): TemplateResult =>
  html`<button type="button" aria-pressed=${zone === timeZone()} @click=${() => switchTimeZone(zone)}>
    ${label}
  </button>`;

/** Renders the account button of the top bar, and the menu that it opens. */
export function renderAccountMenu(view: ViewState): TemplateResult | typeof nothing {
  if (!view.role) return nothing;
  const { writablePrefixes } = view.pathPermissions;
  // Whether the user may change some subtrees, but not the whole tree.
  const isRestricted = writablePrefixes.length > 0 && !writablePrefixes.includes(ROOT);
  const prefixNote = html`<p class="account-note">You can change znodes ${formatPrefixes(writablePrefixes)}.</p>`;
  // The files of a data directory are always read-only, so --allow-changes would not help there.
  const needsAllowChangesFlag = view.readOnly && !view.status?.data_directory;
  return html`<button
      type="button"
      class="account-button"
      popovertarget="account"
      data-tooltip="${view.user}, ${view.role}"
      aria-label="${view.user}, ${view.role}"
    >
      ${USER_ICON}<span class="badge" data-role=${view.role}>${view.role}</span>
    </button>
    <div id="account" class="account" popover>
      <p class="account-identity"><b>${view.user}</b><span>${view.role}</span></p>
      ${isRestricted ? prefixNote : nothing}
      ${
        needsAllowChangesFlag
          ? html`<p class="account-note">Read-only: Zooscope was started without <code>--allow-changes</code>.</p>`
          : nothing
      }
      <div class="account-zone" role="group" aria-label="Time zone">
        <span>Time zone</span>${zoneButton("local", "Local")}${zoneButton("utc", "UTC")}
      </div>
      <a href=${clusterUrl("/tokens")}>API tokens</a>
      <a href=${clusterUrl("/api/docs")}>API documentation</a>
      ${hasPassword() ? html`<a href=${clusterUrl("/password")}>Change password</a>` : nothing}
      ${view.permissions.has("users.manage") ? html`<a href=${clusterUrl("/users")}>Users</a>` : nothing}
      ${view.permissions.has("audit.read") ? html`<a href=${clusterUrl("/audit")}>Audit log</a>` : nothing}
      <a href=${`${basePath()}/login`}>Switch user</a>
      <form method="post" action=${`${basePath()}/logout`}>
        <input type="hidden" name="csrfmiddlewaretoken" value=${csrfToken()} />
        <button type="submit">Sign out</button>
      </form>
    </div>`;
}

/** The server sets `data-password` if the user has a password. Users who joined through an invite link have none. */
const hasPassword = (): boolean => document.querySelector<HTMLElement>("#app")?.dataset["password"] !== undefined;
