import type { Route } from "../route";

const MAX_DRIFT_MS = 700;

/**
 * The position in a recording that the lecturer has shared with the class. The students' pages play on from there by
 * themselves, so the position is replaced only if the speed changes or they drift away from the lecturer.
 */
export class SharedPlayback {
  /** Playback was at the position `at` when the clock read `play.since`, and advances at `play.speed`. */
  routeFields: Pick<Route, "at" | "play"> = {};

  /** `position` is the point in time that the lecturer's page shows, and `now` is the time on the backend's clock. */
  update(position: number, speed: number, now: number): void {
    if (this.isInSyncWith(position, speed, now)) return;
    this.routeFields = { at: position, play: { since: now, speed } };
  }

  private isInSyncWith(position: number, speed: number, now: number): boolean {
    const { at: sharedPosition = 0, play } = this.routeFields;
    if (!play || play.speed !== speed) return false;
    // How long each side has played since the position was shared, in real time.
    const lecturerPlayedMs = (position - sharedPosition) / speed;
    const studentsPlayedMs = now - play.since;
    return Math.abs(lecturerPlayedMs - studentsPlayedMs) <= MAX_DRIFT_MS;
  }
}
