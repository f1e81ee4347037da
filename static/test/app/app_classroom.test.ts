// In a class, students can follow the lecturer's view, which is shared as a URL. In that URL, "at=TIME" is a point in
// the recording, and "play=START_TIME,SPEED" means that the lecturer has been playing from there since START_TIME.
import { expect, it, vi } from "vitest";
import { waitFor } from "../support/clock";
import { diagramOf, loadRecording, OPERATOR_PERMISSIONS, startApp } from "./app_fixture";

const HOUR_MS = 3_600_000;

it("hides the next leader while students vote on a question, so as not to reveal the answer", () => {
  const { app, backend } = startApp();
  backend.sendHello({ role: "operator", permissions: OPERATOR_PERMISSIONS, lab: true });
  const nextLeader = "boreas";
  // `seq` numbers a topic's values, and defaults to 1. `startApp` has already sent the first diagram.
  backend.sendSnapshot("diagram", { ...diagramOf("atlas", "boreas"), successor: nextLeader }, { seq: 2 });
  const question = { id: "q", text: "Who is the next leader?", options: { a: "boreas" } };
  // The vote starts.
  backend.sendSnapshot("classroom", { admission: "open", question: { ...question, open: true } });
  expect(app.view().diagram!.successor).toBe("");
  // The vote ends.
  backend.sendSnapshot("classroom", { admission: "open", question: { ...question, open: false } }, { seq: 2 });
  expect(app.view().diagram!.successor).toBe(nextLeader);
});

it("follows the lecturer's playback and stops with it", async () => {
  const { app, backend } = startApp();
  backend.sendHello({ role: "viewer", permissions: [], lab: true });
  await loadRecording(app);
  app.dispatch({ type: "follow-class", on: true });
  const at = Date.now() - HOUR_MS;
  // The lecturer started to play from `at` 10 s ago, at 10x speed.
  const elapsedMs = 10_000;
  const speed = 10;
  const lecturerTime = at + elapsedMs * speed;
  backend.sendSnapshot("classroom", {
    admission: "open",
    follow_url: `/?at=${at}&play=${Date.now() - elapsedMs},${speed}`,
  });
  await waitFor(() => expect(app.view()).toMatchObject({ playback: { playing: true } }));
  // The student joins at the lecturer's time and plays on from there, without jumping far ahead.
  const minProgressMs = 300;
  const maxProgressMs = 100_000;
  await waitFor(() => expect(app.view().now).toBeGreaterThan(lecturerTime + minProgressMs));
  expect(app.view().now).toBeLessThan(lecturerTime + maxProgressMs);
  // The lecturer pauses at `at`.
  backend.sendSnapshot("classroom", { admission: "open", follow_url: `/?at=${at}` }, { seq: 2 });
  await waitFor(() => expect(app.view()).toMatchObject({ now: at, playback: { playing: false } }));
});

it("shares the lecturer's URL with the students once when playback starts and once when it stops", async () => {
  const { app, backend, services } = startApp();
  const sharedUrls: string[] = [];
  vi.spyOn(services.api, "runClassroomAction").mockImplementation((_, body) => {
    sharedUrls.push((body as { url: string }).url);
    return new Promise(() => {}); // The test needs no response.
  });
  backend.sendHello({ role: "operator", permissions: OPERATOR_PERMISSIONS, lab: true });
  await loadRecording(app);
  const at = Date.now() - HOUR_MS;
  // Taking the lead shares the live view, "/". The seek then shares its time.
  app.dispatch({ type: "lead-class", on: true });
  app.dispatch({ type: "seek", at });
  await waitFor(() => expect(sharedUrls).toEqual(["/", `/?at=${at}`]));
  // The seek left the playback paused. Play at 1x speed for at least 500 ms.
  app.dispatch({ type: "toggle-freeze" });
  await waitFor(() => expect(sharedUrls.at(-1)).toMatch(/^\/\?at=\d+&play=\d+,1$/));
  await waitFor(() => expect(app.view().now).toBeGreaterThan(at + 500));
  // Pause again. The URL has the time at which playback stopped, rounded up to a whole ms.
  app.dispatch({ type: "toggle-freeze" });
  await waitFor(() => expect(sharedUrls.at(-1)).toBe(`/?at=${Math.ceil(app.view().now)}`));
  // One URL each for leading, seeking, playing and pausing.
  expect(sharedUrls).toHaveLength(4);
});

it("skips a next scenario that does not fit the number of servers", () => {
  const { app, backend } = startApp();
  backend.sendHello({ role: "operator", permissions: OPERATOR_PERMISSIONS, lab: true });
  const dispatch = vi.spyOn(app, "dispatch");
  const run = { run: "r1", name: "a", title: "A", state: "running", user: "", started_at: 0 } as const;
  const available = { b: { title: "B", required_servers: 3 }, c: { title: "C" } };
  app.dispatch({ type: "switch-scenario", run, name: "b" });
  backend.sendSnapshot("scenario", { order: ["a", "b", "c"], available, past: [run] } as never);
  expect(dispatch).toHaveBeenLastCalledWith({ type: "run-action", method: "scenario.run", id: "c" });
});
