// Fills the application's optional features with sample data. Comments that start with "&" describe query parameters.
import type { Workload } from "../src/live/protocol";
import type { ViewState } from "../src/live/view";
import { classroom } from "./classroom";
import { feedHealth, HEALTH_SAMPLES } from "./health";
import { INVITE_URL } from "./invite_url";
import { NOW, workload } from "./samples";

const WORKLOAD_DELAY_MS = 50;

/** Returns the view with the features that `query` requests, and puts their data into the view's store. */
export function addOptionalFeatures(initialView: ViewState, query: URLSearchParams, redraw: () => void): ViewState {
  let view = initialView;
  if (query.has("health")) view = addHealth(view, query);
  if (query.has("phones")) view = addClassroom(view, query);
  if (query.has("workload")) view = addWorkload(view, query, redraw);
  return view;
}

/** &health=healthy|unknown|failing fills the Health page, the banner and the events. &incident=1 opens an incident. */
function addHealth(view: ViewState, query: URLSearchParams): ViewState {
  feedHealth(view.store, HEALTH_SAMPLES[query.get("health") as keyof typeof HEALTH_SAMPLES]);
  return withPermissions(view, "health.scan", "health.security", "health.silence", "alerts.change");
}

/**
 * &page=classroom&phones=200 shows a class of 200 students. These parameters can be added:
 *
 * - &asked=open|closed|answered adds a question.
 * - &own=maple sets the nickname of the user's own phone.
 * - &lecturer makes the user the lecturer.
 * - &follow shows that the lecturer is presenting.
 */
function addClassroom(view: ViewState, query: URLSearchParams): ViewState {
  const isLecturer = query.has("lecturer");
  const isPresenting = query.has("follow");
  const studentCount = Number(query.get("phones"));
  const questionState = query.get("asked");
  return {
    ...view,
    classroom: classroom(NOW, studentCount, questionState),
    // The user has not answered a question yet. `address` is the URL with which students join.
    participation: { phone: query.get("own") ?? "", question: "", answer: "", address: INVITE_URL },
    // `isLeading` means that this page presents to the class, and `url` is the page being presented.
    following: { isLeading: isLecturer && isPresenting, isFollowing: false, url: isPresenting ? "/classroom" : "" },
    // The permission to run scenarios is what identifies the lecturer.
    permissions: new Set(isLecturer ? ["scenario.run"] : []),
    status: { ...view.status!, lab: true },
  };
}

/**
 * &workload shows a running workload, in which the lab's clients process a queue of tasks. With &workload=wrong, one
 * task has violated the workload's correctness check. With &workload=done, all tasks are finished.
 */
function addWorkload(view: ViewState, query: URLSearchParams, redraw: () => void): ViewState {
  const data = buildWorkload(view, query.get("workload") ?? "");
  view.store.subscribe("workload", redraw);
  // The gallery's fake backend responds to subscriptions after a delay. Wait, so that this snapshot arrives last.
  setTimeout(() => sendSnapshot(view, "workload", data), WORKLOAD_DELAY_MS);
  return { ...withPermissions(view, "workload.run"), status: { ...view.status!, lab: true } };
}

function buildWorkload(view: ViewState, variant: string): Workload {
  if (variant === "") return workload(view.diagram);
  if (variant === "wrong") {
    // Task 741 has two results.
    return workload(view.diagram, { violation_count: 1, violations: [{ task: 741, kind: "repeated", at: NOW }] });
  }
  // The workers are taken from the diagram, and a finished workload has none.
  const tasks = 5_000;
  return workload(/* diagram */ null, {
    state: "done",
    created: tasks,
    done: tasks,
    located: tasks,
    waiting: 0,
    rate: 0,
  });
}

/** Sets a topic's value, as the server would. `epoch` and `seq` are arbitrary, because no deltas follow. */
function sendSnapshot(view: ViewState, topic: string, data: unknown): void {
  view.store.handleFrame({ type: "snapshot", topic, epoch: 1, seq: 1, data });
}

function withPermissions(view: ViewState, ...permissions: string[]): ViewState {
  return { ...view, permissions: new Set([...view.permissions, ...permissions]) };
}
