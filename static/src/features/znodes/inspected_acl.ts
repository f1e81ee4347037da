import type { ApiClient } from "../../api/client";
import type { ErrorInfo } from "../../live/protocol";
import { Observable } from "../../ui/observable";
import { fetchAcl, type ZnodeAcl } from "./acl_api";

/**
 * The ACL of the znode that is open in the inspector (the details pane). The ACL is loaded on demand, because ZooKeeper
 * has no watches for ACLs.
 */
export class InspectedAcl extends Observable {
  problem: ErrorInfo | null = null;
  isLoading = false;
  loadedAtMs = 0;
  private acl: ZnodeAcl | null = null;
  private path = "";
  private isStale = false;
  private latestRequestId = 0;

  constructor(private readonly api: ApiClient) {
    super();
  }

  get(path: string): ZnodeAcl | null {
    return path === this.path ? this.acl : null;
  }

  /** Returns why Zooscope cannot change the znode's data, or "" if no reason is known. */
  getReadOnlyReason(path: string): string {
    return this.get(path)?.dataProblem?.message ?? "";
  }

  ensureLoaded(path: string, nowMs: number): void {
    if (path !== this.path || this.isStale) void this.load(path, nowMs);
  }

  /** Makes the next `ensureLoaded` reload the ACL. Call this after changing any ACL. */
  invalidate(): void {
    this.isStale = true;
    this.notify();
  }

  async load(path: string, nowMs: number): Promise<void> {
    const requestId = ++this.latestRequestId;
    if (path !== this.path) {
      this.path = path;
      this.acl = null;
      this.problem = null;
    }
    this.isStale = false;
    this.isLoading = true;
    this.notify();
    // With `allowStale`, the last known ACL is accepted while ZooKeeper is unreachable.
    const { acl, problem } = await fetchAcl(this.api, path, { allowStale: true });
    if (requestId !== this.latestRequestId) return;
    // If a reload fails, the previous ACL stays visible with its timestamp.
    if (acl) {
      this.acl = acl;
      this.loadedAtMs = nowMs;
    }
    this.problem = problem;
    this.isLoading = false;
    this.notify();
  }
}
