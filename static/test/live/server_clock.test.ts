// `ServerClock.offset` estimates how many ms the server's clock is ahead of the browser's. Each WebSocket frame gives a
// sample: its send time on the server's clock minus its arrival time on the browser's. The largest sample is used.
import { expect, it } from "vitest";
import { ServerClock } from "../../src/live/server_clock";

it("uses the frame with the least delay", () => {
  const clock = new ServerClock();
  const trueOffsetMs = 1_000;
  const sentAt = 10_000;
  for (const delayMs of [80, 3, 40, 500]) {
    const receivedAt = sentAt - trueOffsetMs + delayMs;
    clock.addSample(sentAt, receivedAt);
  }
  expect(clock.offset).toBe(trueOffsetMs - 3);
});

it("discards its samples after a clock adjustment", () => {
  const clock = new ServerClock();
  const sentAt = 10_000;
  clock.addSample(sentAt, sentAt);
  // The browser's clock jumps 30 s ahead. If the first sample were kept, the offset would remain 0.
  const receivedAt = sentAt + 30_000;
  clock.addSample(sentAt, receivedAt);
  expect(clock.offset).toBe(-30_000);
});

it("follows a slow drift by keeping only the last 30 samples", () => {
  const clock = new ServerClock();
  // The server's clock loses 1 ms per second, so the samples are 0, -1, … -99.
  for (let second = 0; second < 100; second++) {
    const receivedAt = second * 1000;
    const lostMs = second;
    const sentAt = receivedAt - lostMs;
    clock.addSample(sentAt, receivedAt);
  }
  // The samples from -70 to -99 remain.
  expect(clock.offset).toBe(-70);
});
