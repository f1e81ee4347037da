// Tests how a student's phone joins the classroom's leader election and reacts to updates of the class.
import { expect, it, vi } from "vitest";
import { PhoneSession } from "../../../src/features/classroom/phone_session";
import type { Classroom, Participant } from "../../../src/live/protocol";
import { waitFor } from "../../support/clock";

/** Returns an open class that lists the session's own phone, "maple". By default, the phone is in the election. */
const withOwnPhone = (overrides: Partial<Participant>): Classroom => ({
  admission: "open",
  participants: { maple: { state: "active", since: 0, sequence_number: 17, ...overrides } },
});
const OPEN_CLASSROOM = withOwnPhone({});
/** After a restart, the class is open but no longer lists any phone. */
const RESTARTED_CLASSROOM: Classroom = { admission: "open" };

const createSession = ({ isNewUser = true } = {}) => {
  const options = {
    // The backend accepts the join request, and names the phone "maple".
    post: vi.fn(async () => ({ ok: true as const, error: null, value: { name: "maple" } })),
    read: async () => ({ ok: true as const, error: null, value: { name: "maple", question: "q", answer: "b" } }),
    isNewUser,
    onChange: vi.fn(),
    onWatchFired: vi.fn(),
    // Skip all delays.
    schedule: (callback: () => void) => callback(),
  };
  return { options, session: new PhoneSession(options) };
};

/** Returns a session that has sent one join request, which it does automatically when it first sees an open class. */
const createJoinedSession = async () => {
  const { options, session } = createSession();
  session.update(OPEN_CLASSROOM);
  await waitFor(() => expect(session.name).toBe("maple"));
  return { options, session };
};

it("reports each fired watch once", async () => {
  const { options, session } = await createJoinedSession();
  session.update(OPEN_CLASSROOM);
  expect(options.onWatchFired).not.toHaveBeenCalled();
  // `fired_at` is when the phone's watch fired. The second update changes only whom the phone watches.
  session.update(withOwnPhone({ fired_at: 5 }));
  session.update(withOwnPhone({ fired_at: 5, watches: "fern" }));
  expect(options.onWatchFired).toHaveBeenCalledTimes(1);
});

it("sends a second join request after the class restarts", async () => {
  const { options, session } = await createJoinedSession();
  // The class lists the phone, and then forgets it.
  session.update(OPEN_CLASSROOM);
  session.update(RESTARTED_CLASSROOM);
  const joinRequest = ["/api/phones"];
  expect(options.post.mock.calls).toEqual([joinRequest, joinRequest]);
});

it("clears the error and joins when an unreachable class is available again", async () => {
  const { options, session } = createSession();
  options.post.mockResolvedValueOnce({
    ok: false,
    error: { code: "no-lab", message: "The class is unreachable. Nothing was changed." },
    value: {},
  } as never);
  await session.run("join");
  expect(session.error?.code).toBe("no-lab");
  // An empty `admission` means that the class is still unavailable.
  session.update({ admission: "" });
  expect(session.error).not.toBeNull();
  session.update(OPEN_CLASSROOM);
  expect(session.error).toBeNull();
  await waitFor(() => expect(session.name).toBe("maple"));
});

it("does not rejoin after leaving", async () => {
  const { options, session } = await createJoinedSession();
  session.update(withOwnPhone({ state: "gone", reason: "left" }));
  session.update(RESTARTED_CLASSROOM);
  // The only request is the initial join.
  expect(options.post).toHaveBeenCalledTimes(1);
});

it("finds its place and its vote again after a reload, although joining is locked", async () => {
  const { options, session } = createSession({ isNewUser: false });
  session.update({ ...OPEN_CLASSROOM, admission: "closed" });
  await waitFor(() => expect(session.name).toBe("maple"));
  expect([session.wantsSession, session.ballot.getAnswer("q")]).toEqual([true, "b"]);
  expect(options.post).not.toHaveBeenCalled();
});

it("drops an error once the server has been reachable for a while", async () => {
  const { options, session } = await createJoinedSession();
  options.post.mockResolvedValueOnce({ ok: false, error: { code: "unknown", message: "No response." } } as never);
  await session.run("leave");
  session.handleHeartbeat();
  expect(session.error).not.toBeNull();
  vi.advanceTimersByTime(7_000);
  session.handleHeartbeat();
  expect(session.error).toBeNull();
});
