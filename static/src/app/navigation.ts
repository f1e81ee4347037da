import { showsApplicationList } from "../features/overview";
import type { PageName, Selection, ViewState } from "../live/view";
import { BREAKPOINTS } from "../ui/breakpoints";
import type { GroupSubscription } from "./group_subscription";
import { NO_TABS, type InspectorTabs, updateTabs } from "./inspector_tabs";
import type { Route } from "./router";

/** Presentation mode is kept in session storage, so that it survives a reload but does not affect other tabs. */
const PRESENTATION_STORAGE_KEY = "zooscope.presentation";
const NO_GROUP = "";

/**
 * What the user is looking at: the page, the open group and the selection.
 *
 * A group is a set of nodes (client processes) that coordinate through one znode, such as the candidates of an
 * election. Outside the demo lab, the overview lists the groups and calls them applications, so opening an application
 * opens its group. A group is identified by the path of its znode.
 *
 * The inspector is the side panel that shows the details of the selection.
 */
export class Navigation {
  page: PageName = "overview";
  selection: Selection = null;
  /** The inspector has one tab for the last selected node or server, and one for the last selected znode. */
  tabs: InspectorTabs = NO_TABS;
  /** The chain of related events that the overview describes, or null for the latest one. */
  eventChainId: string | null = null;
  /** Whether the side columns are hidden, so that the diagram fills a projector's screen. */
  presentationMode = false;

  constructor(
    readonly group: GroupSubscription,
    private readonly getView: () => ViewState,
    private readonly onChange: () => void,
  ) {}

  get route(): Route {
    const { page, selection, group } = this;
    return { page, selection, ...(page === "overview" && group.path ? { group: group.path } : {}) };
  }

  /** Whether one application is open in place of the application list. */
  get isApplicationOpen(): boolean {
    return this.page === "overview" && this.group.path !== NO_GROUP && showsApplicationList(this.getView());
  }

  applyRoute({ page, selection, group = NO_GROUP }: Route): void {
    this.setPage(page);
    // Only the overview's URL names the group.
    if (page === "overview" && group !== this.group.path) this.switchGroup(group);
    this.select(selection);
  }

  goToPage(page: PageName): void {
    // Going to the overview while it shows an application returns to the list.
    if (page === "overview" && this.isApplicationOpen) this.switchGroup(NO_GROUP);
    this.setPage(page);
    if (page !== "overview") this.setPresentationMode(false);
    this.forgetRemovedNodes();
    this.selection = this.getSelectionForPage(page);
    this.onChange();
  }

  select(selection: Selection): void {
    this.selection = selection;
    this.tabs = updateTabs(this.tabs, selection);
    this.onChange();
  }

  /** Selects an item. In the application list, first opens the application that a selected node belongs to. */
  reveal(selection: Selection): void {
    const applicationPath = selection?.kind === "node" ? this.findApplicationPath(selection.id) : undefined;
    if (applicationPath) this.switchGroup(applicationPath);
    this.select(selection);
  }

  deselectNodes(ids: readonly string[]): void {
    if (this.selection?.kind === "node" && ids.includes(this.selection.id)) this.select(null);
  }

  /** Clears the selection or, if nothing is selected, closes the open application. */
  closeInspector(): void {
    if (!this.selection && this.isApplicationOpen) this.switchGroup(NO_GROUP);
    else this.select(null);
  }

  /** Like `switchGroup`, but in the application list it also clears the inspector to make room for the application. */
  openGroup(path: string): void {
    if (showsApplicationList(this.getView())) {
      this.selection = null;
      this.tabs = NO_TABS;
    }
    this.switchGroup(path);
  }

  /** Switches to a group, and deselects the node and the event chain of the previous one. */
  switchGroup(path: string): void {
    this.group.switchTo(path);
    this.eventChainId = null;
    if (this.selection?.kind === "node") this.select(null);
    else this.onChange();
  }

  setPresentationMode(enabled: boolean): void {
    this.presentationMode = enabled;
    if (enabled) this.setPage("overview");
    try {
      sessionStorage.setItem(PRESENTATION_STORAGE_KEY, String(enabled));
    } catch {
      // Storage is blocked, so the mode lasts until the next reload.
    }
  }

  restorePresentationMode(): void {
    try {
      this.presentationMode = this.page === "overview" && sessionStorage.getItem(PRESENTATION_STORAGE_KEY) === "true";
    } catch {
      // Storage is blocked.
    }
  }

  private setPage(page: PageName): void {
    this.page = page;
    this.group.setTimelineVisible(page === "overview");
  }

  private getSelectionForPage(page: PageName): Selection {
    if (page === "znodes") return this.tabs.znode;
    // The Health page needs the inspector's space for the details of a finding.
    if (page === "health") return null;
    // On a phone, the inspector is a sheet that would cover the new page.
    if (matchMedia(BREAKPOINTS["up-to-phone"]).matches) return null;
    // Prefer the last selected node or server.
    return this.tabs.diagram ?? this.selection;
  }

  private forgetRemovedNodes(): void {
    const { diagram } = this.getView();
    const isRemoved = (item: Selection): boolean =>
      item?.kind === "node" && diagram !== null && !diagram.nodes[item.id];
    if (isRemoved(this.tabs.diagram)) this.tabs = { ...this.tabs, diagram: null };
    if (isRemoved(this.selection)) this.selection = null;
  }

  /**
   * Returns the path of the application to open in order to show a node, or undefined if none needs to be opened. That
   * is the application of which the node is a member or was the leader. Outside the lab, a node's ID is its session ID.
   */
  private findApplicationPath(nodeId: string): string | undefined {
    const view = this.getView();
    if (this.page !== "overview" || !showsApplicationList(view)) return undefined;
    const isAlreadyInDiagram = view.diagram?.nodes[nodeId];
    if (isAlreadyInDiagram) return undefined;
    const { groups = {}, leader_history = {} } = view.groups ?? {};
    const isNodeSession = ({ session }: { session?: string }): boolean => session === nodeId;
    return (
      Object.values(groups).find(({ members }) => members.some(isNodeSession))?.path ??
      Object.keys(leader_history).find((path) => leader_history[path]!.some(isNodeSession))
    );
  }
}
