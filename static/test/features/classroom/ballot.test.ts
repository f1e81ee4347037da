// A vote is shown before the server confirms it, so it must be reverted if its request fails.
import { expect, it, vi } from "vitest";
import { Ballot } from "../../../src/features/classroom/ballot";

/** Returns a ballot whose server rejects the option "x", and the log of its requests and responses. */
function createBallot() {
  const events: string[] = [];
  const ballot = new Ballot(async ({ option }) => {
    events.push("request");
    await Promise.resolve();
    events.push("response");
    return option === "x" ? { ok: false, error: null, value: {} } : { ok: true, error: null, value: {} };
  }, vi.fn());
  return { ballot, events };
}

it("sends a changed vote only after the response to the first", async () => {
  const { ballot, events } = createBallot();
  await Promise.all([ballot.submit("q1", "a"), ballot.submit("q1", "b")]);
  expect(events).toEqual(["request", "response", "request", "response"]);
  expect(ballot.getAnswer("q1")).toBe("b");
});

it("shows the vote that counts after a change has failed", async () => {
  const { ballot } = createBallot();
  await ballot.submit("q1", "a");
  const change = ballot.submit("q1", "x");
  expect(ballot.getAnswer("q1")).toBe("x");
  await change;
  expect(ballot.getAnswer("q1")).toBe("a");
});

it("keeps the vote for the next question if the previous one is rejected late", async () => {
  const { ballot } = createBallot();
  await Promise.all([ballot.submit("q1", "x"), ballot.submit("q2", "a")]);
  expect([ballot.getAnswer("q1"), ballot.getAnswer("q2")]).toEqual(["", "a"]);
});
