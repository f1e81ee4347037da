import { html, nothing, type TemplateResult } from "lit";
import type { IdentityView } from "../../api/endpoints";
import { describePermissions } from "../../format/acl";
import { hexDump } from "../../format/bytes";
import { detectContent } from "../../format/content";
import { splitLines } from "../../format/lines";
import { renderEscaped, renderTextRun } from "../../format/names";
import { REDACTED_MESSAGE } from "../../format/missing_value";
import { formatBytes, pluralize } from "../../format/numbers";
import { aclList } from "../../ui/acl_list";
import { note } from "../../ui/form";
import { icon } from "../../ui/icons";

const MAX_DATA_LINES = 200;

type IdentityPermissions = Pick<IdentityView, "permissions" | "unverified_permissions" | "acl_known">;

/** Renders what a ZooKeeper user can see of a znode. */
export function renderIdentityReport(
  report: IdentityView,
  user: string,
  openChild: (name: string) => void,
): TemplateResult {
  const { exists, acl } = report.znode;
  if (!exists) return html`<p>There is no znode at this path.</p>`;
  const noEntryWarning =
    `The ACL has no entry for ${user}. ` +
    "Access comes from Zooscope’s IP address or certificate, or the servers skip ACL checks.";
  const aclDetails = acl
    ? html`<details>
        <summary>ACL</summary>
        ${aclList(acl)}
      </details>`
    : nothing;
  return html`<p class="identity-access" role="status">${describeAccess(report, user)}</p>
    ${renderPasswordStatus(report, user)} ${report.no_acl_entry ? note("unknown", noEntryWarning) : nothing}
    <h3>Data</h3>
    ${renderData(report, user)}
    <h3>Children</h3>
    ${renderChildren(report, user, openChild)} ${aclDetails}`;
}

/** Describes a user's permissions, such as "eve can read its data and list its children." */
export function describeAccess(report: IdentityPermissions, user: string): string {
  // Both sets of permissions are strings of letters from "cdrwa". The unverified ones apply only if the password is
  // correct, which ZooKeeper does not report.
  const { permissions, unverified_permissions: unverified, acl_known: isAclKnown } = report;
  // Without the ACL, an empty set proves only that reading is denied.
  const knowsOnlyReadIsDenied = !isAclKnown && !permissions;
  const verified = `${user} ${knowsOnlyReadIsDenied ? "cannot read this znode" : describePermissions(permissions)}.`;
  if (!isAclKnown) return `${verified} Other permissions are unknown because Zooscope cannot read the ACL.`;
  if (!unverified) return verified;
  return `${verified} If the password is correct, ${user} ${describePermissions(unverified, "can also")}.`;
}

function renderPasswordStatus({ password: verdict }: IdentityView, user: string): TemplateResult | typeof nothing {
  // The verdict is "right", "wrong", or "" if the password could not be checked against this ACL.
  if (verdict === "right") return nothing;
  if (verdict) return note("problem", `The ACL has an entry for ${user} with a different password.`);
  return html`<p>The password cannot be verified against this ACL.</p>`;
}

function renderData({ znode }: IdentityView, user: string): TemplateResult {
  if (znode.redacted) return html`<p>${REDACTED_MESSAGE}</p>`;
  if (znode.unreadable) return renderDenial(`${user} cannot read the data.`);
  if (!znode.data) return html`<p>None.</p>`;
  const content = formatDataLines(znode.data).map((line) => html`<span>${line}</span>`);
  return html`<div class="znode-pane">
      <pre class="code" tabindex="0" aria-label="Data">${content}</pre>
    </div>
    <p class="identity-size">${formatBytes(znode.length ?? 0)}</p>`;
}

/** Returns the first lines of the data as pretty-printed JSON, as text, or as a hex dump if it is not UTF-8. */
function formatDataLines(base64: string): unknown[] {
  const { text, json, bytes } = detectContent(base64);
  if (text === null) return hexDump(bytes, 0, MAX_DATA_LINES).map((columns) => columns.join("  "));
  const lines = splitLines(json ?? text).slice(0, MAX_DATA_LINES);
  return lines.map((runs) => runs.map(renderTextRun));
}

function renderChildren(report: IdentityView, user: string, openChild: (name: string) => void): TemplateResult {
  const { children, omitted_count: omittedCount } = report;
  if (!children) return renderDenial(`${user} cannot list the children.`);
  if (!children.length) return html`<p>None.</p>`;
  const items = children.map(({ name, unreadable }) => {
    const badge = unreadable ? html`<small>${icon("i-unseen")}no read access</small>` : nothing;
    return html`<li>
      <button type="button" data-unreadable=${unreadable} @click=${() => openChild(name)}>
        <b>${renderEscaped(name)}</b>${badge}
      </button>
    </li>`;
  });
  return html`<ul class="identity-children">
      ${items}
    </ul>
    ${omittedCount > 0 ? html`<p>And ${pluralize(omittedCount, "other")}.</p>` : nothing}`;
}

function renderDenial(message: string): TemplateResult {
  return html`<p class="identity-denied">${icon("i-unseen")}${message}</p>`;
}
