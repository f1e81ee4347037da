// Shows a course that `zooscope scenario --all --save` has recorded.
//
// The list and the player are those of the live lab. They read the "scenario" topic and dispatch commands, so this
// module takes the place of the bridge: it answers each command with a new value of that topic.
import { html, render, type TemplateResult } from "lit";
import { loadDiagram } from "../features/diagram";
import { setZxidNotation } from "../format/numbers";
import { PathPermissions } from "../live/permissions";
import type { FinishedRun, ScenarioRun, Scenarios } from "../live/protocol";
import { TopicStore } from "../live/store";
import type { Command, ViewState } from "../live/view";
import type { Course } from "../playback/recording_file";
import { sprite } from "../ui/icons";
import { ThemeSwitcher } from "../ui/theme";
import { isShortcutEvent } from "./keyboard";
import { ignoreRepeatedClicks } from "../ui/double_click";
import { loadLab } from "./lab_loader";
import { createServices, provideServices } from "./services";
import "./course.css";

/** The reader's position in the course. */
class CourseProgress {
  private current: ScenarioRun | null = null;
  private readonly completed: FinishedRun[] = [];
  /** Each run has its own ID, so that a scenario that is started again has no predictions yet. */
  private runCount = 0;

  constructor(private readonly course: Course) {}

  get topic(): Scenarios {
    const { scenarios } = this.course;
    return {
      available: Object.fromEntries(scenarios.map((scenario) => [scenario.name, scenario])),
      order: scenarios.map(({ name }) => name),
      past: [...this.completed],
      ...(this.current && { current: this.current }),
    };
  }

  get stepCount(): number {
    return this.course.steps[this.current?.name ?? ""]?.length ?? 0;
  }

  /** Shows a step of a scenario, or the list if no scenario of that name was recorded. */
  open(name: string, stepNumber: number): void {
    const scenario = this.course.scenarios.find((entry) => entry.name === name && !entry.blocked_reason);
    const run = String(++this.runCount);
    this.current = scenario ? { run, name, title: scenario.title, state: "running", user: "", started_at: 0 } : null;
    this.showStep(Math.min(Math.max(1, stepNumber), this.stepCount));
  }

  showStep(number: number): void {
    if (!this.current) return;
    const step = this.course.steps[this.current.name]![number - 1]!;
    this.current = { ...this.current, step };
  }

  /** Counts the open scenario as completed if its conclusion is shown. */
  leave(): void {
    if (this.current?.step?.kind === "conclusion")
      this.completed.push({ ...this.current, state: "passed", ended_at: 0 });
  }
}

export async function showCourse(root: HTMLElement, course: Course): Promise<void> {
  ignoreRepeatedClicks();
  const [lab] = await Promise.all([loadLab(), loadDiagram()]);
  new ThemeSwitcher(document.documentElement).start();
  setZxidNotation("epoch:counter");
  document.title = "ZooKeeper course · Zooscope";

  const progress = new CourseProgress(course);
  const store = new TopicStore(() => {});
  store.subscribe("scenario", () => {});
  const services = createServices({
    store,
    query: { getParam: () => null, setParam: () => {}, subscribe: () => () => {} },
    readClock: () => ({ now: 0, serverNow: 0 }),
    dispatch,
    onChange: () => {},
  });
  const publishView = provideServices(root, services);

  function update(): void {
    const { topic } = progress;
    store.handleFrame({ type: "snapshot", topic: "scenario", epoch: 1, seq: 1, data: topic });
    publishView(buildView(store, dispatch));
    render(renderPage(topic.current ? lab.renderScenarioPlayer(progress.stepCount) : CONTENTS), root);
    scrollTo(0, 0);
  }

  /** The URL's fragment is "#SCENARIO/STEP", so that a reload keeps the step, and Back leaves the scenario. */
  function openFromUrl(): void {
    const [name = "", stepNumber = ""] = location.hash.slice(1).split("/");
    progress.leave();
    progress.open(name, parseInt(stepNumber) || 1);
    update();
  }

  function dispatch(command: Command): void {
    if (command.type === "switch-scenario") location.hash = command.name;
    if (command.type !== "run-action") return;
    if (command.method === "scenario.run") location.hash = command.id;
    if (command.method === "scenario.reset") location.hash = "";
    if (command.method === "scenario.step") {
      progress.showStep(command.body!.number);
      history.replaceState(null, "", `#${command.id}/${command.body!.number}`);
      update();
    }
  }

  window.addEventListener("hashchange", openFromUrl);
  window.addEventListener("keydown", (event) => {
    const command = isShortcutEvent(event) && lab.getStepCommandForKey(event.key, buildView(store, dispatch));
    if (!command) return;
    event.preventDefault();
    if (!event.repeat) dispatch(command);
  });
  root.replaceChildren();
  openFromUrl();
}

const CONTENTS = html`<h1 class="title">ZooKeeper, one experiment at a time</h1>
  <zs-scenario-list></zs-scenario-list>`;

function renderPage(content: TemplateResult): TemplateResult {
  return html`${sprite}
    <div class="course">
      <header class="course-notice">
        <b>This is a recording</b> of real servers and clients. To run them yourself, install Zooscope, and run
        <code>zooscope demo</code>.
      </header>
      <main>${content}</main>
    </div>`;
}

/** Returns the view state of a user who may run scenarios, and can see nothing else. */
function buildView(store: TopicStore, dispatch: ViewState["dispatch"]): ViewState {
  return {
    store,
    dispatch,
    page: "overview",
    permissions: new Set(["scenario.run"]),
    status: { state: "live", since: 0, cluster: "", epoch: 1, lab: true },
    connection: { state: "LIVE", since: 0, reason: "", stale: false },
    width: innerWidth,
    height: innerHeight,
    frozen: true,
    now: 0,
    serverNow: 0,
    ensemble: null,
    groups: null,
    summary: null,
    diagram: null,
    timeline: null,
    lab: null,
    classroom: null,
    participation: { phone: "", getAnswer: () => "", address: "" },
    following: { isLeading: false, isFollowing: false, url: "" },
    playback: null,
    recording: null,
    group: "",
    selection: null,
    eventChainId: null,
    presentationMode: false,
    clusters: [],
    label: "",
    viewers: 0,
    unreachableBridges: [],
    user: "",
    role: "",
    readOnly: true,
    unusedState: [],
    pathPermissions: PathPermissions.NONE,
    availableZnodeActions: [],
    runningActions: new Set(),
    hasEditor: false,
  };
}
