/** Gives every test a fake clock, so that no result depends on the speed of the machine. */
import { beforeEach, vi } from "vitest";
import { setZxidNotation } from "../../src/format/numbers";

const START_TIME = new Date("2025-06-02T12:00:00Z");

// The built-in implementation runs on a real timer.
AbortSignal.timeout = (delayMs) => {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new DOMException("The operation timed out.", "TimeoutError")), delayMs);
  return controller.signal;
};

beforeEach(() => {
  // Test files share the window, and services read their initial state from its URL.
  history.replaceState(null, "", "/");
  // They also share the modules, and an application that has seen a lab's status changes the notation.
  setZxidNotation("hexadecimal");
  // This also discards the timers of the previous test.
  vi.useFakeTimers({
    now: START_TIME,
    toFake: [
      "setTimeout",
      "clearTimeout",
      "setInterval",
      "clearInterval",
      "requestAnimationFrame",
      "cancelAnimationFrame",
      "performance",
      "Date",
    ],
  });
});

// happy-dom throws instead of returning null if the focus is in another shadow root.
const { get: getActiveElement } = Object.getOwnPropertyDescriptor(ShadowRoot.prototype, "activeElement") as {
  get: () => Element | null;
};
Object.defineProperty(ShadowRoot.prototype, "activeElement", {
  get(this: ShadowRoot) {
    try {
      return getActiveElement.call(this);
    } catch {
      return null;
    }
  },
});
