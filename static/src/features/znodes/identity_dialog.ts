import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { IdentityView } from "../../api/endpoints";
import { describePermissions } from "../../format/acl";
import { hexDump } from "../../format/bytes";
import { detectContent, splitLines } from "../../format/content";
import { escapeInvisible, renderEscaped, renderTextRun } from "../../format/names";
import { formatBytes, pluralize } from "../../format/numbers";
import { ancestorsOf, joinPath, nameOf, ROOT } from "../../format/paths";
import { REDACTED_MESSAGE } from "../../format/znode_labels";
import type { ErrorInfo } from "../../live/protocol";
import { aclList } from "../../ui/acl_list";
import { Dialog } from "../../ui/dialog";
import { form, formButtons, note, pathHeading, errorNote } from "../../ui/form";
import { textField } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import "./identity.css";

const MAX_DATA_LINES = 200;

type IdentityPermissions = Pick<IdentityView, "permissions" | "unverified_permissions" | "acl_known">;

/** Digest credentials. They are kept only in the page's memory. */
interface IdentityCredentials {
  user: string;
  password: string;
  /**
   * A token that Zooscope's backend issues on the first use of the credentials, or "" until then. Later requests that
   * include the token do not count toward the rate limit on password guesses.
   */
  ticket: string;
}

export const NO_CREDENTIALS: IdentityCredentials = { user: "", password: "", ticket: "" };

/** Browses znodes as another ZooKeeper identity, to check an ACL. The rest of the page is not affected. */
@customElement("zs-identity-dialog")
export class IdentityDialog extends Dialog {
  readonly kind = "identity";

  @state() private path: string;
  @state() private credentials: IdentityCredentials;
  /** What the identity can access at `path`, or null until that has been loaded. */
  @state() private report: IdentityView | null = null;
  @state() private error: ErrorInfo | null = null;
  @state() private isLoading = false;
  private latestRequestId = 0;

  /** `saveCredentials` stores the credentials for the next time that the dialog opens. */
  constructor(
    path: string,
    credentials: IdentityCredentials,
    private readonly saveCredentials: (credentials: IdentityCredentials) => void,
  ) {
    super();
    this.path = path;
    this.credentials = credentials;
  }

  override connectedCallback(): void {
    super.connectedCallback();
    if (this.credentials.ticket) void this.load(this.path);
  }

  protected override render(): TemplateResult {
    return this.credentials.ticket ? this.renderBrowser() : this.renderCredentialsForm();
  }

  private renderCredentialsForm(): TemplateResult {
    const { user, password } = this.credentials;
    const error = user.includes(":") ? "A username cannot contain ':'." : "";
    const isValid = user !== "" && password !== "" && !error;
    const update = (field: "user" | "password") => (value: string) => {
      this.credentials = { ...this.credentials, [field]: value };
      this.error = null;
    };
    return form(
      html`${pathHeading("View", this.path, " as another identity")}
        <p>
          Zooscope authenticates to ZooKeeper with these digest credentials and shows what they can access. The password
          stays in this browser tab until you close or reload it.
        </p>
        ${textField({ label: "Username", value: user, error, autofocus: true, onInput: update("user") })}
        ${textField({ label: "Password", value: password, type: "password", onInput: update("password") })}
        ${errorNote(this.error)}
        ${formButtons({ label: "View", disabled: !isValid, busy: this.isLoading, onCancel: this.close })}`,
      () => {
        if (isValid && !this.isLoading) void this.load(this.path);
      },
    );
  }

  private renderBrowser(): TemplateResult {
    const { path, report, error } = this;
    const user = escapeInvisible(this.credentials.user);
    const openChild = (name: string): void => void this.load(joinPath(path, name));
    return html`<header class="identity-header">
        <h2 id="dialog-title">${icon("i-eye")}Viewing as ${user}</h2>
        <button type="button" autofocus class="btn-quiet" @click=${this.close}>Exit this view <kbd>Esc</kbd></button>
      </header>
      <nav class="identity-path" aria-label="Path">${[...ancestorsOf(path), path].map(this.renderBreadcrumb)}</nav>
      ${errorNote(error)} ${report ? renderIdentityReport(report, user, openChild) : nothing}
      ${report || error ? nothing : html`<p role="status">Loading…</p>`}
      <p class="identity-switch">
        <button type="button" class="btn-text" @click=${this.switchIdentity}>Switch identity</button>
      </p>`;
  }

  private readonly renderBreadcrumb = (path: string): TemplateResult => {
    const label = path === ROOT ? ROOT : renderEscaped(nameOf(path));
    const current = path === this.path ? "page" : nothing;
    return html`<button type="button" aria-current=${current} @click=${() => void this.load(path)}>${label}</button>`;
  };

  private async load(path: string): Promise<void> {
    const requestId = ++this.latestRequestId;
    const { credentials } = this;
    if (path !== this.path) this.report = null;
    this.path = path;
    this.error = null;
    this.isLoading = true;
    const outcome = await this.services.api.request("POST", "/api/identity", { body: { path, ...credentials } });
    if (requestId !== this.latestRequestId) return;
    this.isLoading = false;
    // Ignore the response if the dialog has been closed or the credentials have been edited in the meantime.
    if (!this.isConnected || credentials !== this.credentials) return;
    this.error = outcome.error;
    if (!outcome.ok) return;
    this.report = outcome.value;
    this.credentials = { ...credentials, ticket: outcome.value.ticket };
    this.saveCredentials(this.credentials);
  }

  /** Forgets the credentials and returns to the form. It opens a new dialog, so that the first field gets the focus. */
  private readonly switchIdentity = (): void => {
    this.saveCredentials(NO_CREDENTIALS);
    this.services.dialogs.open(new IdentityDialog(this.path, NO_CREDENTIALS, this.saveCredentials));
  };
}

/** Renders what a ZooKeeper user can see of a znode. */
function renderIdentityReport(report: IdentityView, user: string, openChild: (name: string) => void): TemplateResult {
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
