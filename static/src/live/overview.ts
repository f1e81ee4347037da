// Decides what the overview page shows, and lets the lab and the classroom customize it without being imported.
import type { Group, Node, Summary } from "./protocol";
import type { ViewState } from "./view";

/** The path of the demo's election for the users' own programs. */
export const OPEN_ELECTION = "/election";

/** The election and the registry that a new node of the lab joins. */
export const NODE_GROUPS = ["/lab/election", "/lab/service_registry"];

/** Returns whether a path in the demo belongs to the users' own programs, rather than to the lab or the classroom. */
export function isUserPath(path: string): boolean {
  return !/^\/(lab|class)(\/|$)/.test(path);
}

/** Returns the elections and locks in which the users' own programs have candidates. */
export function getUserElections({ groups }: ViewState): Group[] {
  return Object.values(groups?.groups ?? {}).filter(
    ({ path, kind, members }) => isUserPath(path) && (kind === "election" || kind === "lock") && members.length > 0,
  );
}

/** Returns the names of the clients that lead an election now. */
export function getLeaderNames({ groups }: ViewState): string[] {
  return Object.entries(groups?.leader_history ?? {}).flatMap(([path, terms]) =>
    groups?.groups[path]?.kind === "election"
      ? terms.filter(({ leader, until }) => leader && until === undefined).map(({ leader }) => leader)
      : [],
  );
}

/**
 * Returns whether the overview has a list of the applications that use ZooKeeper, instead of the diagram. The list is
 * the default. The diagram is shown in the demo lab.
 * The result does not depend on whether the list is currently on screen.
 */
export function hasApplicationList(view: ViewState): boolean {
  return view.status !== null && !view.status.lab;
}

/** Returns whether the selected application's page replaces the overview. An unrecognized layout has no page. */
export function showsApplicationPage(view: ViewState): boolean {
  const group = view.groups?.groups[view.group];
  return view.page === "overview" && hasApplicationList(view) && Boolean(group?.kind);
}

/** Returns whether a step of a scenario is on the screen, other than during time travel. */
export function isPlayingScenario(view: ViewState): boolean {
  return overviewHooks.showsScenario(view) && !view.playback;
}

/** A set of hooks that the overview calls while rendering. */
interface OverviewExtension {
  /**
   * Whether to omit the diagram's captions and the texts that predict an action's effect. They could reveal the answer
   * to a quiz question that students are voting on.
   */
  hidesExplanations(view: ViewState): boolean;
  /** Whether a scenario's step is on the screen, in place of all of the overview's panels. */
  showsScenario(view: ViewState): boolean;
  /**
   * Returns a custom summary of recent events for the group (such as an election) that the diagram shows. With null,
   * the overview picks that group's events from the summary of the whole cluster.
   */
  getGroupSummary(view: ViewState): Summary | null;
  /** Renders more actions for a running lab node in the node pane. */
  renderNodeActions(view: ViewState, node: Node): unknown;
  /** Renders more actions for a lab server in the server pane. */
  renderServerActions(view: ViewState, serverId: string): unknown;
}

/** The installed hooks. The defaults leave the overview unchanged. */
export const overviewHooks: OverviewExtension = {
  hidesExplanations: () => false,
  showsScenario: () => false,
  getGroupSummary: () => null,
  renderNodeActions: () => null,
  renderServerActions: () => null,
};

/** Installs hooks, which take effect on the next render. Each one replaces the previous hook of that name. */
export function extendOverview(extension: Partial<OverviewExtension>): void {
  Object.assign(overviewHooks, extension);
}

export const isRecordingFile = ({ playback }: ViewState): boolean => playback?.liveStatus === null;

/** Whether Space and the letters for pages and the theme are shortcuts. In production, they get pressed by accident. */
export const hasPresenterKeys = (view: ViewState): boolean => Boolean(view.status?.lab) || isRecordingFile(view);
