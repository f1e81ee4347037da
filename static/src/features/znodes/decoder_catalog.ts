import type { ApiClient } from "../../api/client";
import type { DecoderInfo } from "../../api/endpoints";
import { Observable } from "../../ui/observable";

const RETRY_DELAY_MS = 30_000;

/** The list of the decoders that the server has for znode data. It is loaded once, when it is first needed. */
export class DecoderCatalog extends Observable {
  all: readonly DecoderInfo[] = [];
  /** The earliest time for the next request, on the `performance.now()` clock. Infinity once the list is loaded. */
  private nextAttemptMs = -Infinity;

  get hasPlugins(): boolean {
    return this.all.some(({ plugin, problem }) => plugin && !problem);
  }

  async ensureLoaded(api: ApiClient): Promise<void> {
    if (performance.now() < this.nextAttemptMs) return;
    this.nextAttemptMs = performance.now() + RETRY_DELAY_MS;
    const outcome = await api.request("GET", "/api/decoders");
    if (!outcome.ok) return;
    this.nextAttemptMs = Infinity;
    this.all = outcome.value.decoders;
    this.notify();
  }
}
