import { render } from "lit";
import { describe, expect, it, vi } from "vitest";
import { type PhoneView, renderPhonePage } from "../../../src/features/classroom/phone_page";
import type { Classroom, Departure, Participant } from "../../../src/live/protocol";

const NOW = 1_000_000;

/** Returns an open class whose only phone is "maple". The state "active" means that it is a connected candidate. */
const withOwnPhone = (overrides: Partial<Participant>, classroomOverrides: Partial<Classroom> = {}): Classroom => ({
  admission: "open",
  participants: { maple: { state: "active", since: 0, sequence_number: 17, ...overrides } },
  ...classroomOverrides,
});

/** Renders the page of the phone "maple". */
function renderPage(classroom: Classroom | null, overrides: Partial<PhoneView> = {}): HTMLElement {
  const element = document.createElement("div");
  render(
    renderPhonePage({
      classroom,
      name: "maple",
      offlineReason: "",
      error: null,
      isBusy: false,
      wantsSession: false,
      answer: "",
      keepsScreenOn: true,
      onAnswer: vi.fn(),
      now: NOW,
      onAction: vi.fn(),
      onFollow: vi.fn(),
      ...overrides,
    }),
    element,
  );
  return element;
}
/** Returns an element's text, with whitespace collapsed and removed before punctuation. */
const text = (element: Element | null): string =>
  element?.textContent
    ?.replace(/\s+/g, " ")
    .replace(/ ([.,:])/g, "$1")
    .trim() ?? "";

describe("the position in the election", () => {
  it("shows the phone's name, position and neighbors", () => {
    // The phones are ranked by `sequence_number`, the sequence number of their znodes. Each one watches its
    // predecessor.
    const phones: Record<string, Participant> = {
      heron: { state: "active", since: 0, sequence_number: 18, watches: "maple" },
      fern: { state: "active", since: 0, sequence_number: 9 },
      maple: { state: "active", since: 0, sequence_number: 17, watches: "otter" },
      otter: { state: "active", since: 0, sequence_number: 10, watches: "fern" },
      lynx: { state: "gone", since: 0, sequence_number: 3, reason: "left" },
    };
    const page = renderPage({ admission: "open", leader: "fern", participants: phones });
    expect(text(page.querySelector("h1"))).toBe("You are maple, 3rd in line");
    expect(text(page.querySelector(".phone-detail"))).toBe(
      "Your znode is c_…017. You watch your predecessor, otter. If its znode is deleted, you are notified.",
    );
    expect(text(page.querySelector("header span"))).toBe("4 in class");
    // The drawing labels the arrow to the predecessor, and then gives the position and the name of each phone.
    expect([...page.querySelectorAll(".phone-neighbors text")].map(text)).toEqual([
      "you watch",
      "2nd",
      "otter",
      "3rd",
      "you",
      "4th",
      "heron",
    ]);
    expect([...page.querySelectorAll("button b")].map(text)).toEqual(["Leave", "Crash"]);
  });

  it("highlights the leader, which knows neither why its predecessor left nor who else was notified", () => {
    const last: Departure = {
      name: "otter",
      sequence_number: 10,
      at: NOW,
      reason: "crashed",
      was_leader: true,
      silent_since: NOW - 4_100,
      notified: ["maple"],
      remaining_count: 3,
    };
    const firedWatch = { fired_at: NOW, fired_by: "otter" };
    const page = renderPage(withOwnPhone(firedWatch, { leader: "maple", last_departure: last }));
    expect(page.querySelector(".leading h1")?.textContent).toBe("You lead");
    expect(text(page.querySelector(".phone-detail"))).toBe(
      "otter's znode was deleted. Your watch fired, and you now have the lowest sequence number.",
    );
    expect([...page.querySelectorAll("button span")].map(text)).toEqual([
      "Close the session and delete your znode",
      "Stop sending heartbeats",
    ]);
  });

  it("shows no sign that the predecessor has crashed", () => {
    const renderBehind = (state: Participant["state"]): string => {
      const classroom = withOwnPhone({ watches: "otter" }, { leader: "otter" });
      classroom.participants!["otter"] = { state, since: NOW, sequence_number: 10 };
      return renderPage(classroom).innerHTML;
    };
    expect(renderBehind("unresponsive")).toBe(renderBehind("active"));
  });

  it("does not highlight a leader that has crashed but still has its znode", () => {
    const page = renderPage(
      withOwnPhone({ state: "unresponsive", since: NOW, reason: "crashed" }, { leader: "maple" }),
    );
    expect(page.querySelector(".leading")).toBeNull();
  });

  it("explains that the previous session has expired", () => {
    // A phone that is "active" but has a `reason` lost its previous session and has rejoined.
    const page = renderPage(withOwnPhone({ reason: "asleep", since: NOW - 5_000, sequence_number: 40 }));
    expect(text(page.querySelector(".phone-event"))).toMatch(
      /stopped responding, so its session expired.*a new session/,
    );
  });

  it("warns about sleep only if it cannot keep the screen on", () => {
    const findNote = (keepsScreenOn: boolean) =>
      renderPage(withOwnPhone({}), { keepsScreenOn }).querySelector(".phone-sleep-note");
    expect(findNote(true)).toBeNull();
    expect(findNote(false)).not.toBeNull();
  });

  it("counts down to the session's expiry after a crash", () => {
    // 2.5 s of the 4 s timeout are left, which is rounded to 3 s.
    const page = renderPage(
      withOwnPhone({ state: "unresponsive", since: NOW - 1_500, reason: "crashed" }, { timeout_ms: 4_000 }),
    );
    expect(text(page)).toContain("In about 3 s your session expires");
  });

  it("reports moving up, except to the phone whose watch is about to fire", () => {
    // fern, which was ahead of both phones, has just crashed.
    const last = { name: "fern", sequence_number: 9, at: NOW - 1_000, reason: "crashed" } as const;
    const phones: Record<string, Participant> = {
      otter: { state: "active", since: 0, sequence_number: 10, watches: "fern" },
      maple: { state: "active", since: 0, sequence_number: 17, watches: "otter" },
    };
    const getEventText = (name: string): string =>
      text(
        renderPage(
          { admission: "open", leader: "", participants: phones, last_departure: last },
          { name },
        ).querySelector(".phone-event"),
      );
    expect(getEventText("maple")).toBe("fern's znode is gone, so you moved up. Your watch did not fire.");
    // otter watches fern, so it is about to be notified.
    expect(getEventText("otter")).toBe("");
  });
});

describe("a quiz question", () => {
  const question = {
    id: "q1",
    text: "Who is the next leader?",
    options: { a: "The newest", b: "The next lowest number" },
    participant_count: 4,
    open: true,
  };
  const closedQuestion = { ...question, open: false, correct: "b" };

  it("shows only the question during a vote, and lets the student change the answer", () => {
    const onAnswer = vi.fn();
    const page = renderPage(withOwnPhone({}, { leader: "maple", question }), { answer: "b", onAnswer });
    expect(page.querySelector(".leading")).toBeNull();
    expect(text(page.querySelector("h1"))).toBe("Who is the next leader?");
    const firstOption = page.querySelector("button")!;
    firstOption.click();
    expect(onAnswer).toHaveBeenCalledWith("a");
  });

  it("shows the result and the explanation after the vote", () => {
    const classroom = withOwnPhone({}, { question: { ...closedQuestion, explanation: "It watched the leader." } });
    const page = renderPage(classroom, { answer: "b" });
    expect(text(page.querySelector(".phone-result"))).toBe("You were right. It watched the leader.");
  });

  it("shows the result even if the phone has crashed", () => {
    const crashed = withOwnPhone({ state: "gone", since: NOW, reason: "crashed" }, { question: closedQuestion });
    expect(text(renderPage(crashed, { answer: "b" }).querySelector(".phone-result"))).toBe("You were right.");
  });
});

describe("without a class or a connection", () => {
  it("distinguishes data that has not arrived from the absence of a class", () => {
    expect(text(renderPage(null))).toContain("is connecting to the class");
    expect(text(renderPage({}))).toContain("No class in progress");
  });

  it.each(["maple", "fern"])("shows no leader while no server is reachable, although %s was leading", (leader) => {
    const page = renderPage(withOwnPhone({}, { leader, unreachable: true }));
    expect(text(page.querySelector("main"))).toMatch(/^No server is reachable ?Your phone cannot tell who leads\./);
    expect(page.querySelectorAll(".leading, button")).toHaveLength(0);
  });

  it("shows no position while the phone is offline", () => {
    const page = renderPage(withOwnPhone({}, { leader: "maple" }), { offlineReason: "Zooscope is not sending data." });
    expect(text(page)).toMatch(
      /you are maple ?No connection ?Your position is unknown\. Zooscope is not sending data\.$/,
    );
    expect(page.querySelectorAll(".leading, button")).toHaveLength(0);
  });
});
