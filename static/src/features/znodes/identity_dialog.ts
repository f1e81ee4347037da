import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { IdentityView } from "../../api/endpoints";
import { escapeInvisible, renderEscaped } from "../../format/names";
import { ancestorsOf, joinPath, nameOf, ROOT } from "../../format/paths";
import type { ErrorInfo } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { form, pathHeading, problemNote } from "../../ui/form";
import { formButtons } from "../../ui/form_buttons";
import { textField } from "../../ui/form_fields";
import { icon } from "../../ui/icons";
import { renderIdentityReport } from "./identity_report";
import "./identity.css";

/** Digest credentials. They are kept only in the page's memory. */
export interface IdentityCredentials {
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
  @state() private problem: ErrorInfo | null = null;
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
      this.problem = null;
    };
    return form(
      html`${pathHeading("View", this.path, " as another identity")}
        <p>
          Zooscope authenticates to ZooKeeper with these digest credentials and shows what they can access. The password
          stays in this browser tab until you close or reload it.
        </p>
        ${textField({ label: "Username", value: user, error, autofocus: true, onInput: update("user") })}
        ${textField({ label: "Password", value: password, type: "password", onInput: update("password") })}
        ${problemNote(this.problem)}
        ${formButtons({ label: "View", disabled: !isValid, busy: this.isLoading, onCancel: this.close })}`,
      () => {
        if (isValid && !this.isLoading) void this.load(this.path);
      },
    );
  }

  private renderBrowser(): TemplateResult {
    const { path, report, problem } = this;
    const user = escapeInvisible(this.credentials.user);
    const openChild = (name: string): void => void this.load(joinPath(path, name));
    return html`<header class="identity-header">
        <h2 id="dialog-title">${icon("i-eye")}Viewing as ${user}</h2>
        <button type="button" autofocus class="btn-quiet" @click=${this.close}>Exit this view <kbd>Esc</kbd></button>
      </header>
      <nav class="identity-path" aria-label="Path">${[...ancestorsOf(path), path].map(this.renderBreadcrumb)}</nav>
      ${problemNote(problem)} ${report ? renderIdentityReport(report, user, openChild) : nothing}
      ${report || problem ? nothing : html`<p role="status">Loading…</p>`}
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
    this.problem = null;
    this.isLoading = true;
    const outcome = await this.services.api.request("POST", "/api/identity", { body: { path, ...credentials } });
    if (requestId !== this.latestRequestId) return;
    this.isLoading = false;
    // Ignore the response if the dialog has been closed or the credentials have been edited in the meantime.
    if (!this.isConnected || credentials !== this.credentials) return;
    this.problem = outcome.problem;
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
