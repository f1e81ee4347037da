import { html, type ReactiveController, type TemplateResult } from "lit";
import type { SubtreeCount } from "../api/endpoints";
import type { ErrorInfo } from "../live/protocol";
import type { AppComponent } from "./app_component";
import { problemNote } from "./form";
import { type SubtreeSize, subtreeSummary } from "./subtree_summary";

const MAX_CONCURRENT_REQUESTS = 4;
const MIN_REFRESH_DELAY_MS = 2_000;
/** To limit the server's load, a refresh waits at least this many times as long as the last count took. */
const REFRESH_DELAY_FACTOR = 20;

/** Counts the znodes in one or more subtrees while the host is connected. */
export class SubtreeCounter implements ReactiveController {
  private readonly sizes = new Map<string, SubtreeSize>();
  private readonly problems = new Map<string, ErrorInfo>();
  private timer: ReturnType<typeof setTimeout> | undefined;

  /**
   * The count is repeated periodically while `shouldRefresh` returns true. In a confirmation dialog, `shouldRefresh`
   * must return false once the user starts to confirm, so that the number being confirmed does not change.
   *
   * With `allowStale`, the backend counts the last known state during an outage instead of failing. Do not use that
   * option if the user relies on the count to confirm a write.
   */
  constructor(
    private readonly host: AppComponent,
    private readonly getPaths: () => readonly string[],
    private readonly options: { shouldRefresh?: () => boolean; allowStale?: boolean } = {},
  ) {
    host.addController(this);
  }

  get(path: string): SubtreeSize | null {
    return this.sizes.get(path) ?? null;
  }

  /** A copy of the sizes by path, or null until every subtree has been counted. */
  get all(): ReadonlyMap<string, SubtreeSize> | null {
    return this.sizes.size === this.getPaths().length ? new Map(this.sizes) : null;
  }

  /** The sum of all subtrees, or null until every subtree has been counted. */
  get total(): SubtreeSize | null {
    const { all } = this;
    return all && sumSizes([...all.values()]);
  }

  get problem(): ErrorInfo | null {
    return this.problems.values().next().value ?? null;
  }

  hostConnected(): void {
    // The first round counts the missing sizes even if refreshing is off.
    void this.poll((path) => !this.sizes.has(path) || this.shouldRefresh());
  }

  hostDisconnected(): void {
    clearTimeout(this.timer);
  }

  /** Counts again now, regardless of `shouldRefresh`. */
  refresh(): Promise<void> {
    return this.countAll(() => true);
  }

  /** Renders the total, the error or a placeholder. */
  render(): TemplateResult {
    const { total, problem } = this;
    if (problem) return html`${problemNote(problem)}`;
    if (!total) return html`<p class="subtree-size" aria-busy="true">Counting…</p>`;
    if (!total.exists && this.sizes.size === 1) return html`<p class="subtree-size">This znode no longer exists.</p>`;
    return subtreeSummary(total, this.host.view);
  }

  private readonly shouldRefresh = (): boolean => this.options.shouldRefresh?.() ?? false;

  /** Counts the paths that `shouldCount` accepts, and schedules the next round, in which `shouldRefresh` decides. */
  private async poll(shouldCount: (path: string) => boolean): Promise<void> {
    const startMs = performance.now();
    await this.countAll(shouldCount);
    if (!this.host.isConnected) return;
    const delayMs = Math.max(MIN_REFRESH_DELAY_MS, REFRESH_DELAY_FACTOR * (performance.now() - startMs));
    // If the host reconnected during a count, two rounds overlap. Keep only one timer.
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.poll(this.shouldRefresh), delayMs);
  }

  private async countAll(shouldCount: (path: string) => boolean): Promise<void> {
    const queue = [...this.getPaths()];
    const runWorker = async (): Promise<void> => {
      for (let path = queue.shift(); path && this.host.isConnected; path = queue.shift()) {
        if (shouldCount(path)) await this.count(path);
      }
    };
    await Promise.all(Array.from({ length: MAX_CONCURRENT_REQUESTS }, runWorker));
  }

  private async count(path: string): Promise<void> {
    const query = { path, allow_stale: this.options.allowStale ?? false };
    const outcome = await this.host.services.api.request("GET", "/api/subtree", { query });
    if (outcome.ok) this.sizes.set(path, toSize(outcome.value));
    else this.sizes.delete(path);
    if (outcome.problem) this.problems.set(path, outcome.problem);
    else this.problems.delete(path);
    this.host.requestUpdate();
  }
}

/**
 * Fills in the fields that the response omits. `unlisted` counts the children that Zooscope cannot list. `sessions`
 * maps a session ID to the number of ephemeral znodes that it owns in the subtree.
 */
function toSize(count: SubtreeCount): SubtreeSize {
  const { exists, znodes = 0, bytes = 0, ephemerals = 0, unreadable = 0, unlisted = 0, sessions = {} } = count;
  return { exists, znodes, bytes, ephemerals, unreadable, unlisted, sessions };
}

function sumSizes(sizes: readonly SubtreeSize[]): SubtreeSize {
  const existing = sizes.filter((size) => size.exists);
  const total: SubtreeSize = {
    exists: existing.length > 0,
    znodes: 0,
    bytes: 0,
    ephemerals: 0,
    unreadable: 0,
    unlisted: 0,
    sessions: {},
  };
  for (const size of existing) {
    for (const field of ["znodes", "bytes", "ephemerals", "unreadable", "unlisted"] as const)
      total[field] += size[field];
    for (const [session, count] of Object.entries(size.sessions)) {
      total.sessions[session] = (total.sessions[session] ?? 0) + count;
    }
  }
  return total;
}
