// `ServerClock` estimates how far the server's clock is ahead of the browser's, from WebSocket frames.
// `addSample` takes a frame's send time on the server's clock and its arrival time on the browser's.
import { expect, it } from "vitest";
import { ServerClock } from "../../src/live/server_clock";

it("uses the frame with the least delay", () => {
  const clock = new ServerClock();
  // The server's clock is 1,000 ms ahead. The fastest frame took 3 ms, so the estimate is 3 ms too low.
  for (const delay of [80, 3, 40, 500]) clock.addSample(10_000, 9_000 + delay);
  expect(clock.offset).toBe(997);
});

it("discards its samples after a clock adjustment", () => {
  const clock = new ServerClock();
  const sentAt = 10_000;
  clock.addSample(sentAt, sentAt);
  // The browser's clock jumps 30 s ahead. If the first sample were kept, it would seem to have the least delay.
  clock.addSample(sentAt, sentAt + 30_000);
  expect(clock.offset).toBe(-30_000);
});

it("follows a slow drift by forgetting old samples", () => {
  const clock = new ServerClock();
  // The server's clock loses 1 ms per second, so the offsets are 0, -1, … -99.
  for (let second = 0; second < 100; second++) {
    const receivedAt = second * 1000;
    const driftMs = -second;
    clock.addSample(receivedAt + driftMs, receivedAt);
  }
  // The estimate is the largest of the last 30 offsets, which is -70.
  expect(clock.offset).toBeLessThan(-65);
});
