import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { formatTimeAgo } from "../../format/times";
import type { Znode } from "../../live/protocol";
import { formatChangeTime } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { renderChangeAuthor, UNKNOWN_AUTHOR } from "./change_author";
import { HistoryController } from "./history_controller";
import { renderRestoreButton } from "./undo_buttons";

/** Says when the displayed znode was deleted and by whom, and offers to restore it. */
@customElement("zs-deletion-notice")
export class DeletionNotice extends AppComponent {
  @property() path = "";
  /** The last known state of the znode. */
  @property({ attribute: false }) znode: Znode | null = null;
  /** When the page noticed the deletion. This can be late, so it is used only if the history lacks the deletion. */
  @property({ attribute: false }) deletedAtMs = 0;

  /** Loads the znode's changes, newest first, if recording is enabled. */
  private readonly history = new HistoryController(
    this,
    () => (this.view.recording ? { path: this.path, recursive: false, range: null } : null),
    // The changes are loaded again whenever this key changes.
    () => String(this.deletedAtMs),
  );

  constructor() {
    super();
    // Renders again every second, to update the time since the deletion.
    new ClockController(this);
    this.observe(() => this.services.permissions);
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const latestChange = this.history.entries?.find(({ change }) => change.path === this.path)?.change;
    const deletion = latestChange?.kind === "deleted" ? latestChange : null;
    const elapsedMs = Math.max(0, view.now - (deletion?.at ?? this.deletedAtMs));
    // `from` is set if the deletion happened during a gap in the history, so that only a time range is known.
    const time = deletion?.from ? formatChangeTime(deletion, view.serverNow) : formatTimeAgo(elapsedMs);
    const author = deletion && renderChangeAuthor(this, deletion);
    return html`<div class="znode-deleted">
      <p role="status">
        <b>Deleted ${time}</b>${author ? html` by ${author}` : nothing}.
        ${deletion && !author ? UNKNOWN_AUTHOR : nothing} Showing its last value.
      </p>
      ${deletion ? renderRestoreButton(this, deletion) : nothing}
    </div>`;
  }
}
