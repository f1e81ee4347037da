import { expect, it, vi } from "vitest";
import { oncePerFrame } from "../../src/ui/topic_controller";

it("coalesces the requests of one frame into one call", () => {
  const callback = vi.fn();
  const request = oncePerFrame(callback);
  request();
  request();
  vi.advanceTimersToNextFrame();
  request();
  // Many frames pass, but only the first of them has a pending request.
  vi.advanceTimersByTime(500);
  expect(callback).toHaveBeenCalledTimes(2);
});
