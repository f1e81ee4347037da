import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type ReactiveControllerHost, type TemplateResult } from "lit";
import type { RecordedChange } from "../../api/endpoints";
import { escapeInvisible, renderEscaped } from "../../format/names";
import { isUnder, ROOT } from "../../format/paths";
import { formatTimeAgo } from "../../format/times";
import type { ErrorInfo } from "../../live/protocol";
import { formatChangeTime } from "../../playback/point_in_time";
import type { SearchHit } from "./znode_search";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";

const MAX_LOADED_DELETIONS = 500;
const MAX_LISTED_DELETIONS = 5;

interface DeletionResult {
  deletions: RecordedChange[];
  problem: ErrorInfo | null;
}

interface DeletedZnodeSearchOptions {
  /** Returns the text to search for, or "" to skip the search. */
  getQuery(): string;
  /** Returns how many searches the user has started. When it changes, the search runs again, even for the same text. */
  getRunCount(): number;
  getApi(): Services["api"];
}

/** Searches the recorded history for deleted znodes, and renders them below the results from the live tree. */
export class DeletedZnodeSearch {
  private readonly task: Task<readonly [string, number], DeletionResult>;

  constructor(
    host: ReactiveControllerHost,
    private readonly options: DeletedZnodeSearchOptions,
  ) {
    this.task = new Task(host, {
      args: () => [options.getQuery(), options.getRunCount()] as const,
      task: ([text], { signal }) => this.load(text, signal),
    });
  }

  get hasResults(): boolean {
    return Boolean(this.task.value?.deletions.length);
  }

  /** Returns the latest deletion of each matching znode, newest first. Of a deleted subtree, keeps only the root. */
  private async load(text: string, signal: AbortSignal): Promise<DeletionResult> {
    if (!text) return { deletions: [], problem: null };
    const { ok, value, problem } = await this.options.getApi().request("GET", "/api/history", {
      query: {
        path: ROOT,
        recursive: true,
        kind: "deleted",
        q: text,
        latest: true,
        limit: MAX_LOADED_DELETIONS,
        data: false,
      },
      signal,
    });
    const deletions: RecordedChange[] = [];
    const newestFirst = ok ? value.toReversed() : [];
    for (const change of newestFirst) {
      const isCovered = deletions.some(({ path }) => path === change.path || isUnder(change.path, path));
      if (!isCovered) deletions.push(change);
    }
    return { deletions, problem };
  }

  /** Omits the paths in `liveHits`, which have been created again and are already listed. */
  render(view: ViewState, liveHits: readonly SearchHit[]): unknown {
    if (!this.options.getQuery()) return nothing;
    if (this.task.status === TaskStatus.PENDING) return html`<p class="search-history">Searching deleted znodes…</p>`;
    const { deletions = [], problem } = this.task.value ?? {};
    // "no-recording" means that the history is disabled, which is not an error.
    if (problem && problem.code !== "no-recording") {
      const message = `Could not search deleted znodes. ${escapeInvisible(problem.message)}`;
      return html`<p class="search-history failed">${message}</p>`;
    }
    const listed = deletions
      .filter(({ path }) => !liveHits.some((hit) => hit.path === path))
      .slice(0, MAX_LISTED_DELETIONS);
    if (!listed.length) return nothing;
    return html`<h2 class="hit-heading">Deleted</h2>
      <ul class="search-deleted" aria-label="Deleted znodes">
        ${listed.map((deletion) => this.renderDeletion(view, deletion))}
      </ul>`;
  }

  private renderDeletion(view: ViewState, deletion: RecordedChange): TemplateResult {
    const { path, at, author } = deletion;
    const now = view.serverNow;
    // `from` is set if the exact time is unknown. The deletion then happened between `from` and `at`.
    const time = deletion.from ? formatChangeTime(deletion, now) : formatTimeAgo(Math.max(0, now - at));
    const select = (): void => view.dispatch({ type: "select", selection: { kind: "znode", path } });
    return html`<li>
      <button type="button" @click=${select}>
        <bdi>${renderEscaped(path)}</bdi>
        <small>deleted ${time}${author ? html`, by ${renderEscaped(author)}` : nothing}</small>
      </button>
    </li>`;
  }
}
