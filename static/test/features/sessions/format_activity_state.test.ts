import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { formatActivityState } from "../../../src/features/sessions/labels";

it("gives no cause if the end of the session was not recorded", () => {
  expect(formatActivityState({ id: "0x1" }, NOW)).toBe("unknown");
  expect(formatActivityState({ id: "0x1", exists: false }, NOW)).toBe("ended");
});

it("names the Zooscope user who expired the session, if that is known", () => {
  // The cause "ended" means that a Zooscope user expired the session.
  const session = { id: "0x1", ended_at: NOW, cause: "ended" } as const;
  expect(formatActivityState(session, NOW)).toMatch(/^expired from Zooscope, /);
  expect(formatActivityState({ ...session, user: "ann" }, NOW)).toMatch(/^expired by ann, /);
});
