import type { ReactiveController, ReactiveControllerHost } from "lit";

/** Calls a function at an interval while the host element is in the document, for example to reload data. */
export class IntervalController implements ReactiveController {
  private timer: ReturnType<typeof setInterval> | undefined;

  constructor(
    host: ReactiveControllerHost,
    private readonly intervalMs: number,
    private readonly callback: () => void,
  ) {
    host.addController(this);
  }

  hostConnected(): void {
    this.timer = setInterval(this.callback, this.intervalMs);
  }

  hostDisconnected(): void {
    clearInterval(this.timer);
  }
}
