import type { ApiClient } from "../../api/client";
import type { Watches } from "../../api/endpoints";
import type { ErrorInfo } from "../../live/protocol";

/** Asks the ZooKeeper servers for their watches. The query is expensive for them, so it runs only on request. */
export class WatchQuery {
  isLoading = false;
  value: Watches | null = null;
  problem: ErrorInfo | null = null;
  private latestRequestId = 0;

  constructor(readonly onChange: () => void) {}

  async load(api: ApiClient, scope: { path?: string; session?: string } = {}): Promise<void> {
    if (this.isLoading) return;
    const requestId = ++this.latestRequestId;
    this.isLoading = true;
    this.onChange();
    const outcome = await api.request("GET", "/api/watches", { query: scope });
    if (requestId !== this.latestRequestId) return;
    this.isLoading = false;
    this.problem = outcome.problem;
    if (outcome.ok) this.value = outcome.value;
    this.onChange();
  }

  /** Discards the result and any pending request. */
  reset(): void {
    this.latestRequestId += 1;
    this.isLoading = false;
    this.value = null;
    this.problem = null;
  }
}
