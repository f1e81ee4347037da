const MAX_CLOCK_SAMPLES = 30;
/** A sample that differs from the estimate by more than this cannot be explained by network delay. */
const CLOCK_JUMP_THRESHOLD_MS = 5_000;

/**
 * Estimates by how many ms the bridge's clock is ahead of the browser's. The bridge timestamps the WebSocket frames.
 *
 * Each sample is a frame's send time minus its arrival time, which equals the true offset minus the network delay. The
 * largest recent sample had the least delay, so it is the best estimate.
 */
export class ServerClock {
  private samples: number[] = [];

  /** `sentAt` is on the bridge's clock, and `receivedAt` on the browser's. */
  addSample(sentAt: number, receivedAt: number): void {
    const sample = sentAt - receivedAt;
    // A clock was adjusted or the machine slept, so the earlier samples are invalid.
    if (this.samples.length && Math.abs(sample - this.offset) > CLOCK_JUMP_THRESHOLD_MS) this.samples = [];
    this.samples.push(sample);
    if (this.samples.length > MAX_CLOCK_SAMPLES) this.samples.shift();
  }

  get offset(): number {
    return this.samples.length ? Math.max(...this.samples) : 0;
  }
}
