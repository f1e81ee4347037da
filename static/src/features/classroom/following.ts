// The lecturer can present their view of the dashboard, and students' browsers can follow it.
import { html, nothing, type TemplateResult } from "lit";
import { clusterUrl } from "../../api/urls";
import type { Classroom } from "../../live/protocol";
import type { Command, ViewState } from "../../live/view";
import type { Preference } from "../../ui/preference";
import "./following.css";

const PUBLISH_DEBOUNCE_MS = 200;
const ECHO_TIMEOUT_MS = 2_000;

type Role = "leading" | "resuming" | "following" | "none";

interface LecturerSyncOptions {
  /** Sends the lecturer's URL to the class. An empty URL ends the presentation. */
  publish(url: string): void;
  navigate(url: string): void;
  /** Remembers this tab's role across a reload. */
  savedRole?: Pick<Preference, "value" | "save">;
}

/**
 * Keeps students on the lecturer's page. The lecturer's browser, which is "leading", publishes its URL, and the
 * browsers that are "following" navigate to it.
 */
export class LecturerSync {
  /** "resuming" means that the tab was leading before a reload, and leads again if the presentation is still on. */
  private role: Role;
  /** The lecturer's URL, or "" if there is no presentation. */
  url = "";
  /** The URL that this browser displays, or "" until the app first calls `setLocalUrl` during startup. */
  private localUrl = "";
  /** The URL that the class is assumed to have, so that it is not sent twice. */
  private publishedUrl = "";
  private debounceTimer: ReturnType<typeof setTimeout> | undefined;
  /** When this tab last ended the presentation. The class's state shows that a moment later. */
  private stoppedAt = -Infinity;

  constructor(private readonly options: LecturerSyncOptions) {
    const saved = options.savedRole?.value;
    this.role = saved === "following" ? saved : "none";
    if (saved === "leading") this.role = "resuming";
  }

  get isLeading(): boolean {
    return this.role === "leading";
  }

  get isFollowing(): boolean {
    return this.role === "following";
  }

  private setRole(role: Role): void {
    this.role = role;
    this.options.savedRole?.save(role);
  }

  /** Handles an update of the classroom's state. Pass the live state, even while the page shows an earlier time. */
  update(classroom: Classroom | null): void {
    // Without `admission`, the class's state is unknown, for example while its process restarts.
    if (!classroom?.admission) return;
    const url = classroom.follow_url ?? "";
    const hasChanged = url !== this.url;
    this.url = url;
    if (this.role === "resuming") {
      this.setRole(url ? "leading" : "none");
      if (url) this.startPresentation();
    } else if (hasChanged && !url) {
      // The class has ended, or another tab has stopped the presentation.
      const isEchoOfOwnStop = Date.now() - this.stoppedAt < ECHO_TIMEOUT_MS;
      if (this.isLeading && !isEchoOfOwnStop) this.setRole("none");
    } else if (hasChanged && this.isFollowing) {
      this.options.navigate(url);
    }
  }

  setLocalUrl(url: string): void {
    if (url === this.localUrl) return;
    this.localUrl = url;
    if (!this.isLeading) return;
    clearTimeout(this.debounceTimer);
    this.debounceTimer = setTimeout(() => this.publishIfChanged(this.localUrl), PUBLISH_DEBOUNCE_MS);
  }

  setLeading(isLeading: boolean): void {
    this.setRole(isLeading ? "leading" : "none");
    clearTimeout(this.debounceTimer);
    if (isLeading) this.startPresentation();
    else this.endPresentation();
  }

  setFollowing(isFollowing: boolean): void {
    if (this.role === "leading" || this.role === "resuming") return; // A presenter follows nobody.
    this.setRole(isFollowing ? "following" : "none");
    if (isFollowing && this.url) this.options.navigate(this.url);
  }

  private startPresentation(): void {
    // Always publish, because another lecturer may have done so since this browser did.
    this.publishedUrl = "";
    this.publishIfChanged(this.localUrl);
  }

  private endPresentation(): void {
    this.publishedUrl = "";
    this.stoppedAt = Date.now();
    // Publish even if another browser started the presentation. A browser that is still starting up sends nothing.
    const hasStartedUp = this.localUrl !== "";
    if (hasStartedUp) this.options.publish("");
  }

  private publishIfChanged(url: string): void {
    if (url === this.publishedUrl) return;
    this.publishedUrl = url;
    this.options.publish(url);
  }
}

/**
 * Renders the controls for presenting and following. A student who has joined the class's leader election also gets a
 * link back to the phone page, on which they take part in it.
 */
export function renderFollowBar(view: ViewState): TemplateResult | typeof nothing {
  if (view.following.isLeading) {
    const stopButton = renderButton(view, "Stop", { type: "lead-class", on: false });
    return html`<p class="follow"><span>You are presenting to the class.</span>${stopButton}</p>`;
  }
  // `phone` is the student's name in the election, or "" if they have not joined.
  const { phone } = view.participation;
  const isLecturerPresenting = Boolean(view.following.url);
  if (!isLecturerPresenting && !phone) return nothing;
  return html`<p class="follow">
    ${isLecturerPresenting ? renderFollowControls(view) : nothing}
    ${isLecturerPresenting && view.permissions.has("scenario.run") ? renderButton(view, "End the presentation", { type: "lead-class", on: false }) : nothing}
    ${phone ? html`<a class="btn-small" href=${clusterUrl("/phone")}>Back to ${phone}</a>` : nothing}
  </p>`;
}

function renderFollowControls(view: ViewState): TemplateResult {
  if (!view.following.isFollowing) return renderButton(view, "Follow the lecturer", { type: "follow-class", on: true });
  const stopButton = renderButton(view, "Stop following", { type: "follow-class", on: false });
  return html`<span>You are following the lecturer.</span>${stopButton}`;
}

function renderButton(view: ViewState, label: string, command: Command): TemplateResult {
  return html`<button type="button" class="btn-small" @click=${() => view.dispatch(command)}>${label}</button>`;
}
