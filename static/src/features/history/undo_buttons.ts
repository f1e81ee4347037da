// The buttons that undo a recorded change. They act on the live cluster, even while the page shows a past state.
import { html, nothing, type TemplateResult } from "lit";
import type { RecordedChange } from "../../api/endpoints";
import { fromBase64 } from "../../format/bytes";
import type { Znode } from "../../live/protocol";
import { znodeTopic } from "../../live/topics";
import type { AppComponent } from "../../ui/app_component";
import { isDataWrite } from "./history_entries";

/** A component that shows the history of one znode. */
export interface HistoryHost extends AppComponent {
  path: string;
  /** The last known state of the znode, which is kept after its deletion. */
  znode: Znode | null;
  /** When the page saw the znode being deleted, or null. */
  deletedAtMs: number | null;
}

/** Renders a button that opens the editor with the value of an earlier write. */
export function renderRevertButton(host: HistoryHost, change: RecordedChange): TemplateResult | typeof nothing {
  const { editor, permissions } = host.services;
  const znode = getLiveZnode(host);
  // The write's value must be available (no `missing_reason`), and it must not be the znode's latest write.
  const isRevertible = isDataWrite(change) && !change.missing_reason && change.zxid !== znode?.stat?.mzxid;
  // A standalone HTML export of the dashboard does not include the editor.
  const hasEditor = editor.open !== null;
  if (!isRevertible || !znode?.exists || !hasEditor || !permissions.paths.allows("znode.set", host.path))
    return nothing;
  return renderButton(host, "Revert", () => editor.open?.(host.path, fromBase64(change.data ?? "")));
}

/** Renders a button that opens the restore dialog. Ephemeral znodes cannot be restored, so they get none. */
export function renderRestoreButton(host: HistoryHost, deletion: RecordedChange): TemplateResult | typeof nothing {
  const restore = host.services.znodeActions.getRestoreAction(host.path, deletion.id);
  if (!restore || getLiveZnode(host)?.exists || host.znode?.kind === "ephemeral") return nothing;
  return renderButton(host, "Restore", restore);
}

/** Returns the znode's current state. During playback, the host's `znode` is a past state, so the store is asked. */
function getLiveZnode({ view, path, znode, deletedAtMs }: HistoryHost): Znode | null {
  if (view.playback) return view.store.latest(znodeTopic(path));
  return deletedAtMs === null ? znode : null;
}

function renderButton({ view }: HistoryHost, verb: string, onClick: () => void): TemplateResult {
  return html`<button type="button" class="btn-quiet" ?disabled=${view.connection.stale} @click=${onClick}>
    ${verb}${view.playback ? " on the live cluster" : ""}…
  </button>`;
}
