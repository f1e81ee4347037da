import { vi } from "vitest";

/** The duration of one animation frame. */
export const FRAME_MS = 16;
const WAIT_LIMIT_MS = 5_000;

/** Waits for modules that are being loaded on demand, then advances the fake clock. */
export async function advanceClock(durationMs: number): Promise<void> {
  await vi.dynamicImportSettled();
  await vi.advanceTimersByTimeAsync(durationMs);
}

/** Advances the fake clock frame by frame until `check` stops throwing. Unlike `vi.waitFor`, it ignores real time. */
export async function waitFor<T>(check: () => T): Promise<T> {
  for (let elapsedMs = 0; elapsedMs < WAIT_LIMIT_MS; elapsedMs += FRAME_MS) {
    try {
      return check();
    } catch {
      await advanceClock(FRAME_MS);
    }
  }
  return check();
}
