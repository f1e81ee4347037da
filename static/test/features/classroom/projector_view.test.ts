// In the classroom, each student's phone has a ZooKeeper session and takes part in a leader election.
//
// A phone's `number` is the sequence number of its znode. Its state is "in" or "unresponsive" while it has a session,
// and "gone" afterward.
//
// The permission "scenario.run" makes a user the lecturer. A view with `playback` shows a past time (time travel).
import { html, render } from "lit";
import { describe, expect, it } from "vitest";
import "../../../src/features/classroom/overview_extension";
import { classroom as buildClassroom } from "../../../gallery/classroom";
import { NOW, sample, view as sampleView } from "../../../gallery/samples";
import { renderClusterSummary } from "../../../src/app/cluster_summary";
import { renderNodePane } from "../../../src/features/overview/node_pane";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { renderStorage } from "../../../src/features/overview/storage";
import { getNodeAriaLabel } from "../../../src/features/overview/node_status";
import { renderServerPane } from "../../../src/features/ensemble";
import { renderQueueDiagram } from "../../../src/features/classroom/queue_diagram";
import { fitDotGrid, splitQueue } from "../../../src/features/classroom/queue_layout";
import { describeLatestEvent } from "../../../src/features/classroom/class_summary";
import { hideAnswers, isQuestionOpen } from "../../../src/features/classroom/open_question";
import { renderQuestionPanel } from "../../../src/features/classroom/question_panel";
import { getQuestionText } from "../../../src/features/classroom/question_text";
import { renderClassroom } from "../../../src/features/classroom/projector_view";
import { getConfirmation } from "../../../src/app/confirmation";
import { localUrlWarning } from "../../../src/ui/qr";
import type { Classroom, Phone, Question } from "../../../src/live/protocol";

/**
 * Returns a class whose phones are in the order otter, maple, heron, birch, lynx, wren, tansy and so on.
 *
 * It also lists the previous leader, fern, which crashed. Its session expired 3 s ago, after 4.1 s of silence. Only
 * otter was notified, and it now leads. The session timeout is 4 s.
 *
 * The optional question has four options, and 196 of 200 participants have answered it.
 */
function sampleClass({ phoneCount = 7, question }: { phoneCount?: number; question?: "open" | "closed" } = {}) {
  return buildClassroom(NOW, phoneCount, question ?? null);
}

function text(template: unknown): string {
  const container = document.createElement("div");
  render(template, container);
  return (container.textContent ?? "").replace(/\s+/g, " ").trim();
}

/** Returns the summary as plain text. Bare numbers, as in "fern crashed 1.", are steps that the diagram marks. */
const summarize = (classroom: Classroom, now = NOW): string =>
  describeLatestEvent(classroom, now)
    .parts.map((part) => part.text)
    .join("");

it("shows no leader while no server is reachable", () => {
  const classroom: Classroom = {
    admission: "open",
    timeout: 4_000,
    phones: { fern: { state: "unresponsive", since: 1, number: 1, reason: "asleep" } },
    leader: "fern",
  };
  expect(summarize(classroom)).toContain("Its session expires about 4 s after its last heartbeat.");
  const container = document.createElement("div");
  // A crown marks the leader.
  const countCrowns = (state: Classroom): number => {
    render(renderClassroom({ ...sampleView({}), page: "classroom", classroom: state }), container);
    return container.querySelectorAll(".crown").length;
  };
  expect(countCrowns(classroom)).toBe(1);
  expect(countCrowns({ ...classroom, unreachable: true })).toBe(0);
  expect(container.querySelector(".projector-summary")?.textContent?.trim()).toBe(
    "The phones cannot reach any server, so there is no leader.",
  );
});

describe("the class summary", () => {
  const classroom = sampleClass({ phoneCount: 200 });

  it("describes a departure, the session expiry and the notified phone", () => {
    expect(summarize(classroom)).toBe(
      "fern crashed 1. Its session expired 4.1 s later and its znode was deleted. otter was notified and took" +
        " over 2. The other 199 were not notified.",
    );
    expect([...describeLatestEvent(classroom, NOW).steps]).toEqual([
      ["fern", 1],
      ["otter", 2],
    ]);
    // A departed phone leaves the diagram after 10 s, and the step numbers disappear with it.
    const later = describeLatestEvent(classroom, NOW + 10_000);
    expect(summarize(classroom, NOW + 10_000).split(".")[0]).toBe("fern crashed");
    expect(later.steps.size).toBe(0);
  });

  it("gives no step number to a phone that has rejoined", () => {
    // fern's new znode has a higher sequence number than those of the 200 other phones.
    const rejoinedPhone: Phone = { state: "in", since: NOW, number: 300 };
    const afterRejoin = { ...classroom, phones: { ...classroom.phones, fern: rejoinedPhone } };
    expect(describeLatestEvent(afterRejoin, NOW).steps.has("fern")).toBe(false);
    expect(summarize(afterRejoin)).toMatch(/fern has rejoined and is 201st in line\.$/);
  });

  it("reports the end of a class until the next one starts", () => {
    // `last` describes the latest departure, and `wave` a series of departures in quick succession.
    const last = { ...classroom.last!, reason: "dismissed" as const };
    const wave = { departed_count: 7, notified_count: 0, since: NOW, until: NOW, reason: "dismissed" as const };
    expect(summarize({ admission: "closed", last, wave })).toBe("The class is over. All sessions were closed.");
    // The lecturer opens the next class, and then phones join it.
    expect(summarize({ admission: "open", last, wave })).toContain("Scan the code");
    expect(summarize({ ...classroom, last, wave })).toContain("otter leads, because");
  });

  it("describes an unresponsive leader", () => {
    const silent: Phone = { ...classroom.phones!["otter"]!, state: "unresponsive", since: NOW, reason: "crashed" };
    expect(summarize({ ...classroom, phones: { ...classroom.phones, otter: silent } })).toBe(
      "otter crashed 1. Its session expires about 4 s after its last heartbeat. Until then, no other phone " +
        "can take over.",
    );
  });

  it("aggregates simultaneous departures", () => {
    expect(
      summarize({ ...classroom, wave: { departed_count: 61, notified_count: 30, since: NOW - 2_100, until: NOW } }),
    ).toBe("61 phones left within 2.1 s. 30 others lost their predecessors and were notified. otter leads 1.");
    expect(
      summarize({ ...classroom, wave: { departed_count: 5, notified_count: 1, since: NOW, until: NOW } }),
    ).toContain("5 phones left at about the same time. 1 other lost its predecessor and was notified.");
  });

  it("mentions watches only once all are set", () => {
    const phones: Record<string, Phone> = {
      fern: { state: "in", since: NOW, number: 0 },
      otter: { state: "in", since: NOW, number: 1 },
      maple: { state: "in", since: NOW, number: 2 },
    };
    expect(summarize({ admission: "open", phones, leader: "fern" })).toBe(
      "fern leads, because its znode has the lowest sequence number.",
    );
    const watching = {
      ...phones,
      otter: { ...phones["otter"]!, watches: "fern" },
      maple: { ...phones["maple"]!, watches: "otter" },
    };
    expect(summarize({ admission: "open", phones: watching, leader: "fern" })).toContain(
      "Each of the other 2 phones watches its predecessor.",
    );
  });
});

describe("the projector view", () => {
  it("shows the first eight phones prominently, and keeps departed phones for 10 s", () => {
    const classroom = sampleClass({ phoneCount: 300 });
    const featuredSlots = 8;
    const { featured, others } = splitQueue(classroom, NOW, featuredSlots);
    expect(featured).toEqual(["fern", "otter", "maple", "heron", "birch", "lynx", "wren", "tansy"]);
    // These are the 300 phones and fern.
    expect(new Set([...featured, ...others]).size).toBe(301);
    const later = splitQueue(classroom, NOW + 10_000, featuredSlots);
    expect(later.featured[0]).toBe("otter");
    expect(later.others).toHaveLength(300 - featuredSlots);
  });

  it("fits any number of dots into the grid", () => {
    for (const dots of [1, 32, 192, 350]) {
      const [width, height] = [1130, 190];
      const { columns, spacing } = fitDotGrid(dots, width, height);
      expect(columns * spacing).toBeLessThanOrEqual(width);
      expect(Math.ceil(dots / columns) * spacing).toBeLessThanOrEqual(height);
    }
  });

  it("does not describe departed phones as watching", () => {
    // At most two departed phones are shown by name, so the third is only counted.
    const phones = Object.fromEntries(
      ["fern", "otter", "maple"].map((name, number) => [name, { state: "gone", since: NOW, number } satisfies Phone]),
    );
    expect(
      text(
        renderQueueDiagram({ admission: "closed", phones }, NOW, { isNarrow: false, ownName: "", steps: new Map() }),
      ),
    ).toContain("and 1 more that just left");
  });

  it("keeps the lecturer's buttons in order, and confirms ending the class", () => {
    const view = {
      ...sampleView({}),
      page: "classroom" as const,
      classroom: sampleClass(),
      permissions: new Set(["scenario.run"]),
    };
    const container = document.createElement("div");
    const buttons = (): string[] =>
      [...container.querySelectorAll(".projector-actions button")].map((button) => button.textContent?.trim() ?? "");
    render(renderClassroom(view), container);
    expect(buttons()).toEqual(["Ask a question", "Start presenting", "Close the class", "End the class"]);
    // The lecturer is now presenting, which means that the students' browsers follow this one.
    view.following.isLeading = true;
    render(renderClassroom({ ...view, classroom: { ...view.classroom, admission: "closed" } }), container);
    expect(buttons()).toEqual(["Ask a question", "Stop presenting", "Open the class", "End the class"]);
    expect(getConfirmation({ method: "classroom.end", id: "" }, view)?.title).toBe("End the class?");
  });

  it("offers only to reopen a class that has ended", () => {
    const gone: Phone = { state: "gone", since: NOW, number: 1, reason: "dismissed" };
    const classroom: Classroom = {
      admission: "closed",
      phones: { fern: gone },
      last: { name: "fern", number: 1, at: NOW, reason: "dismissed" },
    };
    const view = { ...sampleView({}), page: "classroom" as const, classroom, permissions: new Set(["scenario.run"]) };
    expect(text(renderClassroom(view))).toBe("Classroom The class is over. All sessions were closed. Open the class");
    expect(text(renderClassroom({ ...view, permissions: new Set() }))).toBe(
      "Classroom The class is over. All sessions were closed.",
    );
  });

  it("hides the join link during time travel", () => {
    const view = {
      ...sampleView({}),
      page: "classroom" as const,
      classroom: sampleClass(),
      permissions: new Set<string>(),
    };
    // This browser has not joined as a phone.
    view.participation.phone = "";
    expect(text(renderClassroom(view))).toContain("Join on this device");
    expect(text(renderClassroom({ ...view, playback: { playing: false, liveStatus: null } }))).not.toContain(
      "Join on this device",
    );
  });

  it("warns if the invite URL is a loopback address", () => {
    expect(text(localUrlWarning("http://127.0.0.1:8000/phone/x"))).toContain("HOST=0.0.0.0");
    expect(text(localUrlWarning("http://192.168.1.7:8000/phone/x"))).toBe("");
  });

  it("shows the QR code in the main area until a phone joins", () => {
    const view = { ...sampleView({}), page: "classroom" as const, classroom: sampleClass() };
    view.participation.address = "http://192.168.1.7:8000/invite/x";
    const container = document.createElement("div");
    render(renderClassroom(view), container);
    expect(container.querySelectorAll(".projector-sidebar .qr")).toHaveLength(1);
    render(renderClassroom({ ...view, classroom: sampleClass({ question: "open" }) }), container);
    // The code stays visible during a question, so that latecomers can join.
    expect(container.querySelectorAll(".projector-sidebar .qr")).toHaveLength(1);
    render(renderClassroom({ ...view, classroom: { admission: "open" } }), container);
    expect(container.querySelectorAll(".projector-main .qr")).toHaveLength(1);
    expect(container.querySelectorAll(".projector-sidebar .qr")).toHaveLength(0);
  });

  it("hides the vote counts until voting closes", () => {
    const view = { ...sampleView({}), page: "classroom" as const };
    const container = document.createElement("div");
    render(renderClassroom({ ...view, classroom: sampleClass({ question: "open" }) }), container);
    expect(container.querySelectorAll(".question-panel .vote-bar")).toHaveLength(0);
    expect(container.querySelector(".question-panel header")?.textContent).toContain("196 of 200 have answered.");
    render(renderClassroom({ ...view, classroom: sampleClass({ question: "closed" }) }), container);
    expect(container.querySelectorAll(".question-panel .vote-bar")).toHaveLength(4);
  });

  it("hides everything that could reveal the answer to an open question", () => {
    // This view has an election among several clients, and an ensemble of three servers that has a quorum.
    const healthy = sample("failover");
    const getPageText = (question: "open" | "closed"): string => {
      const view = hideAnswers({ ...healthy, classroom: sampleClass({ question }) });
      const diagram = view.diagram!;
      const nodeLabels = Object.values(diagram.nodes).map((node) =>
        getNodeAriaLabel(node, diagram, view.ensemble, NOW),
      );
      const projectorPage = renderClassroom({ ...view, participation: { ...view.participation, phone: "maple" } });
      const container = document.createElement("div");
      render(renderDiagram(view), container);
      // The quorum meter's majority mark has no text, so represent it by a phrase that contains "majority".
      const majorityMark = container.querySelector(".majority") ? "a bar at the majority" : "";
      return [
        text(renderClusterSummary(view)),
        text(renderNodePane(view, diagram.leader!)),
        text(renderServerPane(view, "1")),
        container.textContent ?? "",
        majorityMark,
        text(projectorPage),
        ...nodeLabels,
      ].join(" ");
    };
    const textDuringVote = getPageText("open");
    const textAfterVote = getPageText("closed");
    // These phrases reveal the order of the election or the size of the quorum.
    for (const giveaway of [
      "is next in line",
      "3rd in line",
      "If it fails",
      "needs",
      "can lose",
      "majority",
      "in a separate election",
      "Lowest number leads",
      "2nd",
    ]) {
      expect(textAfterVote).toContain(giveaway);
      expect(textDuringVote).not.toContain(giveaway);
    }
  });

  it("explains fencing only after the storage has rejected a write", () => {
    const getNoteAfterWrite = (verdict: "accepted" | "refused"): string | null | undefined => {
      // The storage is an external system that checks fencing tokens. Its card shows the latest write.
      const card = {
        write: { node: "node-2", token: "0x12", verdict },
        writerName: "node-2",
        x: 0,
        y: 0,
        width: 136,
        height: 70,
        arrowStart: null,
      };
      const container = document.createElement("div");
      const titleBaseline = 0;
      const diagramWidth = 900;
      render(html`<svg>${renderStorage([card], titleBaseline, diagramWidth)}</svg>`, container);
      return container.querySelector(".note")?.textContent;
    };
    expect([getNoteAfterWrite("accepted"), getNoteAfterWrite("refused")]).toEqual([
      "is outside ZooKeeper.",
      expect.stringContaining("rejects any fencing token lower"),
    ]);
  });

  it("drops the introduction of a question after voting", () => {
    const question = {
      id: "q",
      introduction: "Now node-2 leads. It will be killed.",
      text: "When does another node lead?",
      options: { a: "at once" },
    };
    expect(getQuestionText({ ...question, open: true })).toBe(`${question.introduction} ${question.text}`);
    expect(getQuestionText(question)).toBe("When does another node lead?");
    const twoSentences = "Who is the next leader? Think of the numbers.";
    expect(getQuestionText({ ...question, text: twoSentences })).toBe(twoSentences);
  });

  it("has no controls while a scenario demonstrates the answer", () => {
    const buttons = (overrides: Partial<Question>): string[] => {
      const question: Question = {
        id: "q",
        text: "Who leads?",
        options: { a: "node-2" },
        source: "scenario",
        ...overrides,
      };
      const container = document.createElement("div");
      render(
        renderQuestionPanel(
          { ...sampleView({}), permissions: new Set(["scenario.run"]), classroom: { admission: "open", question } },
          { isCompact: true },
        ),
        container,
      );
      return [...container.querySelectorAll("button")].map((button) => button.textContent?.trim());
    };
    expect(buttons({ open: true })).toEqual(["Close voting", "Skip question"]);
    // Voting has closed, and the scenario runs until the correct answer is known.
    expect(buttons({})).toEqual([]);
    expect(buttons({ correct: "a" })).toEqual(["Continue"]);
  });

  it("allows voting during time travel, but not on a recorded question", () => {
    const view = {
      ...sampleView({}),
      role: "viewer" as const,
      playback: { playing: false, liveStatus: null },
      classroom: sampleClass({ question: "open" }),
    };
    const container = document.createElement("div");
    render(renderQuestionPanel(view, { isCompact: true }), container);
    // So far, the question is open only in the recording, so its options are not buttons.
    expect(isQuestionOpen(view)).toBe(false);
    expect(container.querySelectorAll(".question-panel li")).toHaveLength(4);
    expect(container.querySelectorAll("button")).toHaveLength(0);
    // Now the live class has an open question too.
    view.store.subscribe("classroom", () => {});
    view.store.handleFrame({
      type: "snapshot",
      topic: "classroom",
      epoch: 1,
      seq: 1,
      data: sampleClass({ question: "open" }),
    });
    render(renderQuestionPanel(view, { isCompact: true }), container);
    expect(isQuestionOpen(view)).toBe(true);
    expect(container.querySelectorAll(".question-panel li button")).toHaveLength(4);
  });

  it("shows vote buttons to students and controls to the lecturer", () => {
    const view = { ...sampleView({}), page: "classroom" as const, classroom: sampleClass({ question: "open" }) };
    const container = document.createElement("div");
    render(renderClassroom({ ...view, permissions: new Set() }), container);
    expect(container.querySelectorAll(".question-panel li button")).toHaveLength(4);
    expect(container.querySelector(".question-primary")).toBeNull();
    render(renderClassroom({ ...view, permissions: new Set(["scenario.run"]) }), container);
    expect(container.querySelectorAll(".question-panel li button")).toHaveLength(0);
    expect(container.querySelector(".question-primary")?.textContent.trim()).toBe("Close voting");
  });
});
