// Tracks the open page, the selection, the inspector's tabs and the group that is shown.
import { hasApplicationList } from "../live/overview";
import type { Diagram } from "../live/protocol";
import type { TopicStore } from "../live/store";
import { encode, type TopicKey } from "../live/topics";
import type { PageName, Selection, ViewState } from "../live/view";
import type { Route } from "./router";

/**
 * The two tabs of the inspector. Each tab keeps the last selected item of its kind, so that a znode and its owner are
 * both one click away.
 */
export interface InspectorTabs {
  /** An item from the diagram: a node (client process) or a server. */
  diagram: Extract<Selection, { kind: "node" | "server" }> | null;
  znode: Extract<Selection, { kind: "znode" }> | null;
}

export const NO_TABS: InspectorTabs = { diagram: null, znode: null };

/** Records a selection. Clearing the selection closes both tabs. */
export function updateTabs(tabs: InspectorTabs, selection: Selection): InspectorTabs {
  if (!selection) return NO_TABS;
  return selection.kind === "znode" ? { ...tabs, znode: selection } : { ...tabs, diagram: selection };
}

type GroupTopic = "diagram" | "timeline";

/** Subscribes to the data for the diagram and the timeline of one group. */
export class GroupSubscription {
  /** The group's path, or "" for the group that the backend shows by default. */
  path = "";
  private page: PageName | null = null;
  private readonly unsubscribers = new Map<GroupTopic, () => void>();
  /** The subscription to the selected member, which the group's diagram may omit. */
  private member: { id: string; topic: TopicKey<"diagram">; unsubscribe: () => void } | null = null;

  constructor(
    private readonly store: TopicStore,
    private readonly onChange: () => void,
  ) {}

  /** Whether the group has been deleted, as happens at the end of a demo scenario. */
  get isDeleted(): boolean {
    const { groups = {}, omitted_count = 0 } = this.store.latest("groups") ?? {};
    if (!this.path || groups[this.path]) return false;
    // A group that is missing from a truncated, empty or outdated list may still exist.
    const isProblem = this.store.latest("health")?.problems?.some(({ subject }) => subject === this.path);
    if (omitted_count > 0 || !(Object.keys(groups).length || isProblem)) return false;
    return this.store.isFresh("groups") && this.store.latest("status")?.state === "live";
  }

  value<Name extends GroupTopic>(name: Name) {
    return this.store.value(this.topicKey(name));
  }

  /** Returns the diagram of the selected member if `diagram` lacks it, unless that is the open application's. */
  withMember(diagram: Diagram | null): Diagram | null {
    const { member } = this;
    const isDrawn = this.page === "overview" && this.path && Object.keys(diagram?.nodes ?? {}).length > 0;
    if (!member || isDrawn || diagram?.nodes[member.id]) return diagram;
    // Only whole diagrams are recorded.
    return this.store.value(member.topic) ?? (this.store.frozen ? diagram : null);
  }

  /** Subscribes to the details of a member, or of none if `id` is "". */
  followMember(id: string): void {
    if (id === (this.member?.id ?? "")) return;
    this.member?.unsubscribe();
    const topic = `diagram?member=${encode(id)}${this.path ? `&group=${encode(this.path)}` : ""}` as const;
    this.member = id ? { id, topic, unsubscribe: this.store.subscribe(topic, this.onChange) } : null;
  }

  switchTo(path: string): void {
    this.path = path;
    this.resubscribe("timeline");
    this.resubscribe("diagram");
  }

  /**
   * Subscribes to what a page needs. The timeline lists every write, which is expensive on a busy cluster, so only the
   * overview loads it. The Lab page controls the lab's nodes, whichever group the user has chosen.
   */
  setPage(page: PageName): void {
    const changes = (name: PageName): boolean => (page === name) !== (this.page === name);
    const [changesTimeline, changesDiagram] = [changes("overview"), changes("lab") && this.path !== DEFAULT_GROUP];
    this.page = page;
    if (changesTimeline) this.resubscribe("timeline");
    if (changesDiagram) this.resubscribe("diagram");
  }

  private resubscribe(name: GroupTopic): void {
    this.unsubscribers.get(name)?.();
    if (name === "timeline" && this.page !== "overview") this.unsubscribers.delete(name);
    else this.unsubscribers.set(name, this.store.subscribe(this.topicKey(name), this.onChange));
  }

  private topicKey<Name extends GroupTopic>(name: Name): TopicKey<Name> {
    return this.path && this.page !== "lab" ? `${name}?group=${encodeURIComponent(this.path)}` : name;
  }
}

/** Presentation mode is kept in session storage, so that it survives a reload but does not affect other tabs. */
const PRESENTATION_STORAGE_KEY = "zooscope.presentation";

/** The group path while the user has not opened a group. The backend then chooses which one to show. */
export const DEFAULT_GROUP = "";

/**
 * What the user is looking at: the page, the selection and the open group.
 *
 * In the demo lab, the overview always shows the diagram of one group. Elsewhere, it starts with a list of them.
 */
export class Navigation {
  page: PageName = "overview";
  /** The znode, server or node whose details the inspector shows. */
  selection: Selection = null;
  /** The inspector has one tab for the last selected node or server, and one for the last selected znode. */
  tabs: InspectorTabs = NO_TABS;
  /** The chain of related events that the overview describes, or null for the latest one. */
  eventChainId: string | null = null;
  /** The user's choice, which outlasts visits to other pages. */
  private prefersPresentation = false;

  constructor(
    readonly group: GroupSubscription,
    private readonly getView: () => ViewState,
    private readonly onChange: () => void,
  ) {}

  /** Whether the side columns are hidden, so that the overview fills a projector's screen. */
  get presentationMode(): boolean {
    return this.prefersPresentation && this.page === "overview";
  }

  get route(): Route {
    const { page, selection, group } = this;
    const hasGroupInUrl = page === "overview" && group.path !== DEFAULT_GROUP;
    return hasGroupInUrl ? { page, selection, group: group.path } : { page, selection };
  }

  /** Whether the user has opened an application from the list. It is shown in the inspector or as a page. */
  get isApplicationOpen(): boolean {
    return this.page === "overview" && this.group.path !== DEFAULT_GROUP && hasApplicationList(this.getView());
  }

  /** Shows the state that a URL describes. */
  applyRoute({ page, selection, group = DEFAULT_GROUP }: Route): void {
    this.setPage(page);
    // Only the overview's URL names the group.
    if (page === "overview" && group !== this.group.path) this.switchGroup(group);
    this.select(selection);
  }

  /** Opens a page, by default with the inspector closed. Only the Znodes page returns to the last znode. */
  goToPage(page: PageName, selection: Selection = page === "znodes" ? this.tabs.znode : null): void {
    if (this.isApplicationOpen) this.group.switchTo(DEFAULT_GROUP);
    this.setPage(page);
    this.selection = selection;
    this.setTabs(updateTabs(NO_TABS, selection ?? this.tabs.znode));
  }

  select(selection: Selection): void {
    this.selection = selection;
    this.setTabs(updateTabs(this.tabs, selection));
  }

  private setTabs(tabs: InspectorTabs): void {
    this.tabs = tabs;
    // The lab's own nodes have names instead of session IDs, and are always in the diagram.
    const id = tabs.diagram?.kind === "node" ? tabs.diagram.id : "";
    this.group.followMember(id.startsWith("0x") ? id : "");
    this.onChange();
  }

  /** Selects an item. If it is a node in an application that is not open, first opens that application. */
  reveal(selection: Selection): void {
    if (selection?.kind === "node") this.openApplicationOf(selection.id);
    this.select(selection);
  }

  deselectNodes(ids: readonly string[]): void {
    if (this.selection?.kind === "node" && ids.includes(this.selection.id)) this.select(null);
  }

  /** Clears the selection or, if nothing is selected, closes the open application. */
  closeInspector(): void {
    if (!this.selection && this.isApplicationOpen) this.switchGroup(DEFAULT_GROUP);
    else this.select(null);
  }

  /** Opens a group that the user has chosen. `path` is the parent znode of its members. */
  openGroup(path: string): void {
    if (hasApplicationList(this.getView())) {
      // Empty the inspector to make room for the application.
      this.selection = null;
      this.tabs = NO_TABS;
      this.group.followMember("");
    }
    this.switchGroup(path);
  }

  /** Switches to a group, and deselects the node and the event chain of the previous one. */
  switchGroup(path: string): void {
    this.group.switchTo(path);
    this.eventChainId = null;
    // `select` also calls `onChange`.
    if (this.selection?.kind === "node") this.select(null);
    else this.onChange();
  }

  setPresentationMode(enabled: boolean): void {
    this.prefersPresentation = enabled;
    if (enabled) this.setPage("overview");
    try {
      sessionStorage.setItem(PRESENTATION_STORAGE_KEY, String(enabled));
    } catch {
      // Storage is blocked, so the mode lasts until the next reload.
    }
  }

  restorePresentationMode(): void {
    try {
      this.prefersPresentation = sessionStorage.getItem(PRESENTATION_STORAGE_KEY) === "true";
    } catch {
      // Storage is blocked.
    }
  }

  private setPage(page: PageName): void {
    this.page = page;
    this.group.setPage(page);
  }

  private openApplicationOf(nodeId: string): void {
    const view = this.getView();
    if (this.page !== "overview" || !hasApplicationList(view)) return;
    const isAlreadyInDiagram = view.diagram?.nodes[nodeId];
    // A session can be a member of several applications, and a long list omits most of its members.
    const open = view.groups?.groups[this.group.path];
    const mayBeListed = open?.unlisted_count || open?.members.some(({ session }) => session === nodeId);
    if (isAlreadyInDiagram || mayBeListed) return;
    // Outside the lab, a node's ID is its session ID.
    const path = findGroupOfSession(view, nodeId);
    if (path) this.switchGroup(path);
  }
}

/** Returns the path of the group in which a session is a member or, failing that, was once the leader. */
function findGroupOfSession(view: ViewState, sessionId: string): string | undefined {
  const { groups = {}, leader_history = {} } = view.groups ?? {};
  const hasSession = ({ session }: { session?: string }): boolean => session === sessionId;
  return (
    Object.values(groups).find(({ members }) => members.some(hasSession))?.path ??
    Object.keys(leader_history).find((path) => leader_history[path]!.some(hasSession))
  );
}
