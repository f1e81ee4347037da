// Builds the WebSocket frames in which the server sends topics, the values that the browser subscribes to.
import type { Delta, Snapshot } from "../../src/live/protocol";

/** The whole value of a topic. */
export const snapshot = (data: object, { seq = 1, epoch = 1, topic = "diagram" } = {}): Snapshot => ({
  type: "snapshot",
  topic,
  epoch,
  seq,
  data,
});

/** A change to the value of the topic "diagram", as a JSON merge patch. */
export const delta = (patch: object, { seq, epoch = 1 }: { seq: number; epoch?: number }): Delta => ({
  type: "delta",
  topic: "diagram",
  epoch,
  seq,
  patch,
});
