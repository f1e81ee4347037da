import type { ReactiveController } from "lit";
import type { Outcome } from "../../api/client";
import type { ErrorInfo } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";

const MIN_PAUSE_MS = 3_000;
/** Searching a full history takes time, so the pause after a request is at least this multiple of its duration. */
const PAUSE_FACTOR = 10;
const MAX_PAUSE_MS = 30_000;
/** Changes and their summaries can be recorded this long after they happened. */
const RECORDING_DELAY_MS = 15_000;

/** Loads a list, and reloads it until its time range has ended. Unlike a `Task`, it never overlaps its reloads. */
export class Poller<Query extends { to?: number | undefined }, Value> implements ReactiveController {
  /** The last result of the current query. It outlasts an error. */
  value: Value | null = null;
  error: ErrorInfo | null = null;
  private current: { key: string } | null = null;

  /** `getQuery` is evaluated before each render. It returns null to load nothing. */
  constructor(
    private readonly host: AppComponent,
    private readonly getQuery: () => Query | null,
    private readonly load: (query: Query) => Promise<Outcome<Value>>,
  ) {
    host.addController(this);
  }

  hostUpdate(): void {
    const query = this.getQuery();
    const key = JSON.stringify(query);
    if (key === this.current?.key || !this.host.isConnected) return;
    this.current = { key };
    this.value = null;
    this.error = null;
    if (query) void this.poll(query);
  }

  hostDisconnected(): void {
    this.current = null;
  }

  private async poll(query: Query): Promise<void> {
    const { current, host } = this;
    while (this.current === current) {
      const startMs = performance.now();
      if (!document.hidden || !this.value) {
        const hasEnded = (query.to ?? Infinity) < host.services.clock.read().serverNow - RECORDING_DELAY_MS;
        const { ok, value, error } = await this.load(query);
        if (this.current !== current) return;
        if (ok) this.value = value;
        this.error = error;
        host.requestUpdate();
        if (ok ? hasEnded : ["no-recording", "bad-path", "bad-request"].includes(error?.code ?? "")) return;
      }
      const pauseMs = Math.max(MIN_PAUSE_MS, PAUSE_FACTOR * (performance.now() - startMs));
      await new Promise((resolve) => setTimeout(resolve, Math.min(pauseMs, MAX_PAUSE_MS)));
    }
  }
}
