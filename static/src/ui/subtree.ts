// What a dialog shows before it acts on a subtree: its size, and whether ACLs hide a part of it.
import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type ReactiveController, type TemplateResult } from "lit";
import type { SubtreeCount } from "../api/endpoints";
import { escapeInvisible } from "../format/names";
import { formatBytes, formatCount, pluralize } from "../format/numbers";
import { isOnDemand } from "../live/on_demand";
import type { ErrorInfo } from "../live/protocol";
import type { ViewState } from "../live/view";
import type { AppComponent } from "./app_component";
import { note, errorNote } from "./form";
import "./subtree.css";

export type SubtreeSize = Required<
  Omit<SubtreeCount, "path" | "max_data_bytes" | "max_depth" | "stale_since" | "zxid" | "long_list">
>;

const MAX_LISTED_SESSIONS = 6;

/** Renders the size of a subtree and the sessions that own its ephemeral znodes. */
function subtreeSummary(size: SubtreeSize, view: ViewState): TemplateResult {
  if (size.is_lower_bound)
    return html`<p class="subtree-size">
      <b>At least ${pluralize(size.znodes, "znode")}.</b> Counting stopped there, so their size and their owners are
      unknown.
    </p>`;
  const unreadable = size.unreadable > 0 ? `; ${size.unreadable} unreadable` : "";
  // Newer servers withhold the child count of an unreadable znode, so `unlisted` can be 0 although some are missing.
  const omitted = size.unlisted > 0 ? pluralize(size.unlisted, "znode") : "any znodes";
  const unlisted = `The totals omit ${omitted} that Zooscope is not allowed to list.`;
  return html`<div class="subtree-size">
    <p><b>${pluralize(size.znodes, "znode")}</b> with ${formatBytes(size.bytes)} of data${unreadable}.</p>
    ${size.unlisted + size.unreadable > 0 ? html`<p>${unlisted}</p>` : nothing} ${renderOwners(size, view)}
  </div>`;
}

/** Returns the name of the client that has this session, or "" if neither the diagram nor a group lists it. */
export function findNodeName(view: ViewState, sessionId: string): string {
  const isOwner = ({ session }: { session?: string }): boolean => session === sessionId;
  const members = Object.values(view.groups?.groups ?? {}).flatMap((group) => (group.kind ? group.members : []));
  return Object.values(view.diagram?.nodes ?? {}).find(isOwner)?.name ?? members.find(isOwner)?.label ?? "";
}

function renderOwners({ sessions, ephemerals }: SubtreeSize, view: ViewState): TemplateResult | typeof nothing {
  const owners = Object.entries(sessions).sort(([, leftCount], [, rightCount]) => rightCount - leftCount);
  if (!owners.length) return nothing;
  const items = owners.slice(0, MAX_LISTED_SESSIONS).map(([sessionId, count]) => {
    const name = escapeInvisible(findNodeName(view, sessionId)) || `session ${sessionId}`;
    return html`<li><b>${name}</b> ${pluralize(count, "znode")}</li>`;
  });
  const omittedCount = owners.length - items.length;
  return html`<p>${ephemerals === 1 ? "1 is" : `${formatCount(ephemerals)} are`} ephemeral, owned by these sessions:</p>
    <ul>
      ${items} ${omittedCount > 0 ? html`<li>and ${pluralize(omittedCount, "more session")}</li>` : nothing}
    </ul>`;
}

const MAX_CONCURRENT_REQUESTS = 4;
const COUNT_TIMEOUT_MS = 70_000;
const MIN_REFRESH_DELAY_MS = 2_000;
/** To limit the server's load, a refresh waits at least this many times as long as the last count took. */
const REFRESH_DELAY_FACTOR = 20;

/** Counts the znodes in one or more subtrees while the host is connected. */
export class SubtreeCounter implements ReactiveController {
  private readonly sizes = new Map<string, SubtreeSize>();
  private readonly errors = new Map<string, ErrorInfo>();
  /** Resolves when the first count has ended. */
  firstCount: Promise<void> = Promise.resolve();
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

  get error(): ErrorInfo | null {
    return this.errors.values().next().value ?? null;
  }

  hostConnected(): void {
    // The first round counts the missing sizes even if refreshing is off.
    this.firstCount = this.poll((path) => !this.sizes.has(path) || this.shouldRefresh());
  }

  hostDisconnected(): void {
    clearTimeout(this.timer);
  }

  /** Renders the total, the error or a placeholder. */
  render(): TemplateResult {
    const { total, error } = this;
    if (error) return html`${errorNote(error)}`;
    if (!total) return html`<p class="subtree-size" aria-busy="true">Counting…</p>`;
    if (!total.exists && this.sizes.size === 1) return html`<p class="subtree-size">This znode no longer exists.</p>`;
    return subtreeSummary(total, this.host.view);
  }

  /** In on-demand mode, each count walks the subtree on the ensemble, so it is not repeated. */
  private readonly shouldRefresh = (): boolean =>
    !isOnDemand(this.host.view) && (this.options.shouldRefresh?.() ?? false);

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
    const outcome = await this.host.services.api.request("GET", "/api/subtree", { query, timeoutMs: COUNT_TIMEOUT_MS });
    if (outcome.ok) this.sizes.set(path, toSize(outcome.value));
    else this.sizes.delete(path);
    if (outcome.error) this.errors.set(path, outcome.error);
    else this.errors.delete(path);
    this.host.requestUpdate();
  }
}

/**
 * Fills in the fields that the response omits. `unlisted` counts the children that Zooscope cannot list. `sessions`
 * maps a session ID to the number of ephemeral znodes that it owns in the subtree.
 */
function toSize(count: SubtreeCount): SubtreeSize {
  const { exists, znodes = 0, bytes = 0, ephemerals = 0, unreadable = 0, unlisted = 0, sessions = {} } = count;
  return {
    exists,
    znodes,
    bytes,
    ephemerals,
    unreadable,
    unlisted,
    sessions,
    is_lower_bound: count.is_lower_bound ?? false,
  };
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
    is_lower_bound: sizes.some((size) => size.is_lower_bound),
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

/**
 * Warns if subtrees have ACLs with password digests that Zooscope cannot read. An export or copy cannot preserve such
 * ACLs, and they cannot be restored after a deletion. The check runs only once, because it reads every ACL.
 */
export class HiddenAclCheck {
  private readonly task;

  constructor(host: AppComponent, getPaths: () => readonly string[]) {
    this.task = new Task(host, {
      args: getPaths,
      task: async (paths) => {
        // `hidden` counts the znodes with such ACLs. The request for one subtree stops after 2,000 znodes.
        const result = { hidden: 0, withheld: 0, isComplete: true };
        for (const path of paths) {
          if (!host.isConnected) return { ...result, isComplete: false };
          const { ok, value } = await host.services.api.request("GET", "/api/subtree/acls", { query: { path } });
          result.hidden += ok ? value.hidden : 0;
          result.withheld += ok ? (value.withheld ?? 0) : 0;
          result.isComplete &&= ok && !value.truncated;
        }
        return result;
      },
    });
  }

  get isRunning(): boolean {
    return this.task.status === TaskStatus.PENDING;
  }

  /** Also warns about what only an export lacks. */
  renderForExport(): TemplateResult {
    const warning =
      "An export hides Zooscope’s own password digest, because you may not export /. " +
      "The ACLs that contain it cannot be restored from the file.";
    return html`${this.render()} ${this.task.value?.withheld ? note("unknown", warning) : nothing}`;
  }

  render(): TemplateResult | typeof nothing {
    const { hidden = 0, isComplete = true } = this.task.value ?? {};
    if (hidden === 0) return isComplete ? nothing : note("plain", "Not all ACLs were checked for hidden digests.");
    const count = `${isComplete ? "" : "at least "}${formatCount(hidden)}`;
    const acls = hidden === 1 ? `ACL of ${count} znode` : `ACLs of ${count} znodes`;
    const digests = hidden === 1 ? "its password digest" : "their password digests";
    return note("unknown", `The ${acls} cannot be restored, because ZooKeeper hides ${digests} from Zooscope.`);
  }
}
