import type { Classroom } from "../../live/protocol";

const PUBLISH_DEBOUNCE_MS = 200;

export interface LecturerSyncOptions {
  /** Sends the lecturer's URL to the class. An empty URL ends the presentation. */
  publish(url: string): void;
  navigate(url: string): void;
}

/**
 * Keeps students on the lecturer's page. The lecturer's browser, which is "leading", publishes its URL, and the
 * browsers that are "following" navigate to it.
 */
export class LecturerSync {
  isLeading = false;
  isFollowing = false;
  /** The lecturer's URL, or "" if there is no presentation. */
  url = "";
  /** The URL that this browser displays, or "" until the app first calls `setLocalUrl` during startup. */
  private localUrl = "";
  /** The URL that the class is assumed to have, so that it is not sent twice. */
  private publishedUrl = "";
  private debounceTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly options: LecturerSyncOptions) {}

  /** Handles an update of the classroom's state. Pass the live state, even while the page shows an earlier time. */
  update(classroom: Classroom | null): void {
    const url = classroom?.follow_url ?? "";
    if (url === this.url) return;
    this.url = url;
    if (url && this.isFollowing && !this.isLeading) this.options.navigate(url);
  }

  setLocalUrl(url: string): void {
    if (url === this.localUrl) return;
    this.localUrl = url;
    if (!this.isLeading) return;
    clearTimeout(this.debounceTimer);
    this.debounceTimer = setTimeout(() => this.publishIfChanged(this.localUrl), PUBLISH_DEBOUNCE_MS);
  }

  setLeading(isLeading: boolean): void {
    this.isLeading = isLeading;
    this.isFollowing = false;
    clearTimeout(this.debounceTimer);
    if (isLeading) this.startPresentation();
    else this.endPresentation();
  }

  setFollowing(isFollowing: boolean): void {
    this.isFollowing = isFollowing;
    if (isFollowing && this.url) this.options.navigate(this.url);
  }

  private startPresentation(): void {
    // Compare with the class's actual URL, because another lecturer may have published one since this browser did.
    this.publishedUrl = this.url;
    this.publishIfChanged(this.localUrl);
  }

  private endPresentation(): void {
    this.publishedUrl = "";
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
