import type { ReactiveController } from "lit";
import type { Clock, ClockReading } from "./clock";
import type { Component } from "./component";

type ClockHost = Component & { readonly services: { readonly clock: Clock }; view?: ClockReading };

/**
 * Advances the host's `view.now` and `view.serverNow` at an interval, for countdowns and ages. A host without a view is
 * only rendered again.
 *
 * `view.serverNow` is the current time. `view.now` is the time of the displayed state, so it follows the playback of a
 * recording, and stands still while the page is paused or disconnected.
 */
export class ClockController implements ReactiveController {
  /** The current interval, or 0 while the clock is stopped. */
  private intervalMs = 0;
  private unsubscribe: (() => void) | undefined;

  /** `getIntervalMs` is evaluated after each render. It returns 0 while nothing depends on the time. */
  constructor(
    private readonly host: ClockHost,
    private readonly getIntervalMs: () => number = () => 1_000,
  ) {
    host.addController(this);
  }

  hostConnected(): void {
    this.host.requestUpdate();
  }

  hostUpdate(): void {
    // While the clock is stopped, the time in the host's view can be much older than this render, so refresh it.
    if (this.intervalMs === 0 && this.host.isConnected) this.tick();
  }

  hostUpdated(): void {
    this.setInterval(this.host.isConnected ? this.getIntervalMs() : 0);
  }

  hostDisconnected(): void {
    this.setInterval(0);
  }

  private setInterval(intervalMs: number): void {
    if (intervalMs === this.intervalMs) return;
    this.intervalMs = intervalMs;
    this.unsubscribe?.();
    this.unsubscribe = intervalMs > 0 ? this.host.services.clock.subscribe(intervalMs, this.tick) : undefined;
  }

  private readonly tick = (): void => {
    const { view, services } = this.host;
    if (view) this.host.view = { ...view, ...services.clock.read() };
    else this.host.requestUpdate();
  };
}
