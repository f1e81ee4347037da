import type { ActionBody, ClassroomAction, ClassroomBody } from "../../api/client";
import { reportOutcome } from "../../api/outcomes";
import { ClassParticipation, LecturerSync, QuestionDialog } from "../../features/classroom";
import { CLIENT_TEST } from "../../features/lab";
import type { Classroom, ScenarioRun, Scenarios } from "../../live/protocol";
import type { Command } from "../../live/view";
import type { TimeTravel } from "../../playback/time_travel";
import { Preference } from "../../ui/preference";
import type { Services } from "../../ui/services";
import { formatRoute, parseRoute, type Route } from "../router";

const MAX_DRIFT_MS = 700;

/**
 * The position in a recording that the lecturer has shared with the class. The students' pages play on from there by
 * themselves, so the position is replaced only if the speed changes or they drift away from the lecturer.
 */
class SharedPlayback {
  /** Playback was at the position `at` when the clock read `play.since`, and advances at `play.speed`. */
  routeFields: Pick<Route, "at" | "play"> = {};

  /** `position` is the point in time that the lecturer's page shows, and `now` is the time on the backend's clock. */
  update(position: number, speed: number, now: number): void {
    if (this.isInSyncWith(position, speed, now)) return;
    this.routeFields = { at: position, play: { since: now, speed } };
  }

  private isInSyncWith(position: number, speed: number, now: number): boolean {
    const { at: sharedPosition = 0, play } = this.routeFields;
    if (!play || play.speed !== speed) return false;
    // How long each side has played since the position was shared, in real time.
    const lecturerPlayedMs = (position - sharedPosition) / speed;
    const studentsPlayedMs = now - play.since;
    return Math.abs(lecturerPlayedMs - studentsPlayedMs) <= MAX_DRIFT_MS;
  }
}

const WORKLOAD_LABELS = { start: "Start the workload", stop: "Stop the workload", clear: "Delete the workload" };

interface LabControllerOptions {
  services: Services;
  timeTravel: TimeTravel;
  isLecturer: () => boolean;
  getServerNow: () => number;
  applyRoute: (route: Route) => void;
  /** Asks whether to end the class. The app opens the dialog, because the dialog's module loads this one. */
  confirmEndOfClass: (onConfirm: () => void) => void;
  dispatch: (command: Command) => void;
  onChange: () => void;
}

/**
 * Connects the demo lab and the classroom to the page: subscribes to their state and handles their commands. In a
 * class, the students' pages can follow the lecturer's page.
 */
export class LabController {
  readonly participation: ClassParticipation;
  /** Publishes the lecturer's URL, or navigates to it if the user is a student who follows the lecturer. */
  readonly following: LecturerSync;
  private readonly sharedPlayback = new SharedPlayback();
  private hasClass = false;

  constructor(private readonly options: LabControllerOptions) {
    this.participation = new ClassParticipation(options.services.api, options.onChange);
    // Only a reload keeps the role. A duplicated tab, or another user in this tab, must not inherit it.
    const savedRole = new Preference("zooscope.class-role", "sessionStorage");
    const [load] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
    if (load?.type !== "reload") savedRole.save("none");
    this.following = new LecturerSync({
      publish: (url) => void this.runClassroomAction("show", { url }),
      navigate: (url) => options.applyRoute(parseRoute(new URL(url, location.origin))),
      savedRole,
    });
  }

  start(): void {
    const { services, onChange } = this.options;
    const { store } = services;
    store.subscribe("lab", onChange);
    store.subscribe("scenario", onChange);
    store.subscribe("classroom", (classroom) => this.loadParticipationOnClassStart(classroom));
    // Use the live value, so that a student still follows the lecturer during time travel.
    store.live.subscribe("classroom", (classroom) => this.followLecturer(classroom));
  }

  openQuestionDialog(): void {
    this.options.services.dialogs.open(new QuestionDialog());
  }

  handleCommand(command: Command): void {
    switch (command.type) {
      case "workload":
        return void this.runWorkloadAction(command.act, command.body);
      case "switch-scenario":
        return this.switchScenario(command.run, command.name);
      case "classroom-action":
        if (command.act !== "end") return void this.runClassroomAction(command.act, command.body);
        return this.options.confirmEndOfClass(() => void this.runClassroomAction("end"));
      case "lead-class":
        return this.following.setLeading(command.on);
      case "follow-class":
        return this.following.setFollowing(command.on);
      case "answer-question":
        return void this.answerQuestion(command.question, command.option);
    }
  }

  /** Shares the page's route, which is its URL state, with the students who follow the lecturer. */
  shareRoute(route: Route): void {
    this.following.setLocalUrl(formatRoute(this.withSharedPlayback(route)));
  }

  /**
   * While a recording plays, the displayed time (`route.at`) changes constantly. Replaces it with a starting point and
   * a speed, from which the students' pages play on by themselves, so that the shared URL rarely changes.
   */
  private withSharedPlayback(route: Route): Route {
    const { playing, speed } = this.options.timeTravel.player;
    if (!playing || route.at === undefined) return route;
    const now = Math.round(this.options.getServerNow());
    this.sharedPlayback.update(route.at, speed, now);
    return { ...route, ...this.sharedPlayback.routeFields };
  }

  /** Loads the user's own state in the class when a class begins, or when an interrupted question returns. */
  private loadParticipationOnClassStart(classroom: Classroom | null): void {
    // `admission` is "open" or "closed" during a class, and empty otherwise.
    const hasClass = Boolean(classroom?.admission);
    const mayLackVote = this.participation.ballot.noteQuestion(classroom?.question);
    if (hasClass && (!this.hasClass || mayLackVote)) void this.participation.load(this.options.isLecturer());
    this.hasClass = hasClass;
    this.options.onChange();
  }

  private followLecturer(classroom: Classroom | null): void {
    this.following.update(classroom);
    this.options.onChange();
  }

  private switchScenario(run: ScenarioRun, name: string): void {
    const { services, dispatch } = this.options;
    const unsubscribe = services.store.live.subscribe("scenario", (scenarios) => {
      if (!scenarios?.past?.some((finished) => finished.run === run.run)) return;
      unsubscribe();
      this.startFirstPossible(scenarios, name);
    });
    dispatch({ type: "run-action", method: "scenario.reset", id: run.name });
    dispatch({ type: "navigate", page: "lab" });
    services.query.setParam("tab", null);
  }

  /**
   * Starts a scenario, or else the next one that fits this lab's number of servers. That number is known only after the
   * reset, because a scenario can add a server.
   */
  private startFirstPossible({ order, available }: Scenarios, name: string): void {
    const { services, dispatch } = this.options;
    const id = order
      .slice(order.indexOf(name))
      .find((next) => next !== CLIENT_TEST && !available[next]?.required_servers);
    const { title = name, blocked_reason: reason = "" } = available[name] ?? {};
    if (id !== name) services.toasts.add("note", `Skipped “${title}”.`, reason);
    if (id) dispatch({ type: "run-action", method: "scenario.run", id });
  }

  private async runWorkloadAction(
    action: keyof typeof WORKLOAD_LABELS,
    body?: ActionBody<"workload.start">,
  ): Promise<void> {
    const { api, toasts } = this.options.services;
    const outcome = await api.run(`workload.${action}`, /* id */ "", body);
    // There is no outcome if the same action is already running.
    if (outcome) reportOutcome(toasts, WORKLOAD_LABELS[action], outcome);
  }

  private async runClassroomAction<Action extends ClassroomAction>(
    action: Action,
    body?: ClassroomBody<Action>,
  ): Promise<void> {
    const { api, toasts } = this.options.services;
    reportOutcome(toasts, "Classroom action", await api.runClassroomAction(action, body));
  }

  private async answerQuestion(question: string, option: string): Promise<void> {
    const outcome = await this.participation.ballot.submit(question, option);
    if (outcome.error?.code === "unknown") void this.participation.load(this.options.isLecturer());
    reportOutcome(this.options.services.toasts, "Vote", outcome);
  }
}
