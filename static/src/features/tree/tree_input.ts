// Handles clicks, keys and long presses in the tree, including the selection of several znodes.
import { pluralize } from "../../format/numbers";
import { isInSubtree } from "../../format/paths";
import type { ChildRow } from "../../live/protocol";
import type { ZnodeActionId } from "../../live/view";
import type { AppComponent } from "../../ui/app_component";
import { getKeyName } from "../../ui/key_name";
import { type ActionTarget, currentTargets, type SelectedZnode, type ZnodeSelection } from "../znodes";
import { getKeyEffect, isTypeAheadKey } from "./key_navigation";
import type { TreeLayout, TreeLine } from "./layout";
import { getRowId } from "./row_element";
import { ROW_HEIGHT_PX } from "./viewport";
import type { VirtualTree } from "./virtual_tree";

/** A line of the flattened tree that shows a znode whose details (`row`) have been loaded. */
type LoadedLine = Extract<TreeLine, { kind: "znode" }> & { path: string; row: ChildRow };

/** A range selection, such as a Shift-click, examines at most this many lines after its first line. */
const MAX_RANGE_LINES = 2_000;

const LONG_PRESS_MS = 500;
const LONG_PRESS_TOLERANCE_PX = 10;

const KEYBOARD_MENU_INDENT_PX = 40;
const TYPE_AHEAD_TIMEOUT_MS = 800;

/** The letters need Shift, because type-ahead takes them otherwise. It ignores case, so no name needs these keys. */
const ACTION_KEYS: Record<string, ZnodeActionId> = {
  Delete: "delete",
  F2: "move",
  Insert: "create",
  "Shift+N": "create",
  "Shift+E": "edit",
  "Shift+M": "move",
};

/**
 * Handles pointer and keyboard input on the tree's rows.
 *
 * A plain click opens a znode in the inspector (the details pane). Ctrl-click, Shift-click and Space tick the
 * checkboxes of znodes, for a bulk action. The "active" line is the one that has the keyboard focus.
 */
export class TreeInput {
  private longPress: AbortController | undefined;
  /** Whether a long press has just opened the menu. If so, the following click and native menu are suppressed. */
  private didLongPress = false;
  private typeAhead = { prefix: "", at: -Infinity };

  constructor(private readonly host: AppComponent) {}

  private get tree(): VirtualTree {
    return this.host.services.tree;
  }

  /** A user with read-only access can neither check znodes nor run actions on them. */
  private get isReadOnly(): boolean {
    return !this.host.services.permissions.paths.canDoMoreThanRead;
  }

  private get checkedZnodes(): ZnodeSelection {
    return this.host.services.znodeSelection;
  }

  readonly handleClick = (event: MouseEvent): void => {
    if (this.didLongPress) {
      this.didLongPress = false;
      return;
    }
    const { tree, checkedZnodes } = this;
    const target = event.target as Element;
    const lineNumber = getLineNumber(event);
    const line = tree.layout.at(lineNumber);
    // Toolbars and notes have no path, and the path of a znode is null until it is known.
    if (!line || !("path" in line) || line.path === null) return;
    const previouslyActiveLine = tree.layout.at(tree.markedLine);
    tree.setActiveLine(lineNumber, line.path);
    if (target.closest("[data-expander]")) return tree.toggle(line.path);
    if (!this.isReadOnly && isLoaded(line)) {
      // Shift-click checks the znodes from the previous click, or else from the previously active line, to this line.
      if (event.shiftKey) return selectRange(this.host, checkedZnodes, previouslyActiveLine, lineNumber);
      const isCtrlClick = event.ctrlKey || event.metaKey;
      if (isCtrlClick && !checkedZnodes.size) this.checkInspectedZnode(line.path);
      if (isCtrlClick || target.closest(".row-checkbox")) return checkedZnodes.toggle(toSelectedZnode(line));
    }
    this.handlePlainClick(line.path);
    if (isLoaded(line)) this.listenForSecondClick(line);
  };

  /**
   * As in a file manager, the first Ctrl-click adds to the znode that a plain click has selected. An ancestor is left
   * out, because the user has probably clicked it to expand it, and deleting it would delete all of its children.
   */
  private checkInspectedZnode(clickedPath: string): void {
    const { selection } = this.host.view;
    const { layout } = this.tree;
    const line = selection?.kind === "znode" ? layout.at(layout.find(selection.path) ?? -1) : undefined;
    if (isLoaded(line) && !isInSubtree(line.path, clickedPath)) this.checkedZnodes.toggle(toSelectedZnode(line));
  }

  private handlePlainClick(path: string): void {
    if (!this.isReadOnly) {
      // On a touch screen, a tap can easily miss a checkbox, so it does not uncheck the znodes.
      const isTouchScreen = matchMedia("(pointer: coarse)").matches;
      if (!isTouchScreen) this.checkedZnodes.clear();
      // A later Shift-click checks the range from this znode.
      this.checkedZnodes.setAnchor(path);
    }
    // This opens the znode in the inspector.
    this.tree.select(path);
  }

  /**
   * Makes a double-click expand or collapse the znode of its first click. That click may have opened the inspector
   * under the pointer, so `dblclick` would miss the row, and the second click could press one of the inspector's buttons.
   */
  private listenForSecondClick({ path, row }: LoadedLine): void {
    const handleNextClick = (event: MouseEvent): void => {
      if (event.detail !== 2) return;
      event.preventDefault();
      event.stopPropagation();
      this.tree.focus();
      if (row.children) this.tree.toggle(path);
    };
    addEventListener("click", handleNextClick, { capture: true, once: true });
  }

  readonly handleContextMenu = (event: MouseEvent): void => {
    if (this.didLongPress) return event.preventDefault();
    const didOpenMenu = this.openMenu(getLineNumber(event), event.clientX, event.clientY);
    if (didOpenMenu) event.preventDefault();
  };

  /** Opens the context menu after a long press on a touch screen, unless the finger moves or is lifted first. */
  readonly handlePointerDown = (event: PointerEvent): void => {
    this.longPress?.abort();
    this.didLongPress = false;
    if (event.pointerType !== "touch") return;
    const { clientX: x, clientY: y } = event;
    const row = (event.target as Element).closest<HTMLElement>("[data-line]");
    if (!row) return;
    this.longPress = detectLongPress(event, () => {
      this.didLongPress = this.openMenu(Number(row.dataset["line"]), x, y);
    });
  };

  readonly handleKeyDown = (event: KeyboardEvent): void => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const wasHandled = this.handleCheckboxKey(event) || this.handleActionKey(event) || this.handleNavigationKey(event);
    if (!wasHandled) return;
    event.preventDefault();
    event.stopPropagation();
  };

  /** Handles the keys that move through the tree, including type-ahead. Returns whether the key was handled. */
  private handleNavigationKey(event: KeyboardEvent): boolean {
    const { tree } = this;
    const { key, timeStamp } = event;
    if (!this.isReadOnly && this.getAction(event)) return false;
    if (isTypeAheadKey(key)) {
      this.typeAhead = { prefix: this.isTyping(timeStamp) ? this.typeAhead.prefix + key : key, at: timeStamp };
    }
    const { layout, activeLine, linesPerPage, isExpanded } = tree;
    const effect = getKeyEffect(key, {
      layout,
      activeLine,
      linesPerPage,
      isExpanded,
      typedPrefix: this.typeAhead.prefix,
    });
    if (!effect) return false;
    // The user has taken over, so cancel any pending scroll to a znode.
    tree.cancelReveal();
    if (effect.togglePath !== undefined) tree.toggle(effect.togglePath);
    if (effect.selectPath !== undefined && tree.markedLine >= 0) tree.select(effect.selectPath);
    if (effect.moveTo !== undefined) tree.moveActiveLine(effect.moveTo);
    return true;
  }

  private isTyping(timeStamp: number): boolean {
    return timeStamp - this.typeAhead.at < TYPE_AHEAD_TIMEOUT_MS;
  }

  private getAction(event: KeyboardEvent): ZnodeActionId | undefined {
    // The M of "orderManager" continues the name.
    return isTypeAheadKey(event.key) && this.isTyping(event.timeStamp) ? undefined : ACTION_KEYS[getKeyName(event)];
  }

  /** Handles the keys that check or uncheck znodes. Returns whether the key was handled. */
  private handleCheckboxKey(event: KeyboardEvent): boolean {
    const { checkedZnodes, tree } = this;
    if (this.isReadOnly) return false;
    const { key, shiftKey } = event;
    const line = tree.layout.at(tree.markedLine);
    if (key === " " && isLoaded(line)) {
      checkedZnodes.toggle(toSelectedZnode(line));
      return true;
    }
    if (shiftKey && (key === "ArrowDown" || key === "ArrowUp")) {
      // Move the active line first, and then check the znodes up to its new position.
      this.handleNavigationKey(event);
      selectRange(this.host, checkedZnodes, line, tree.activeLine);
      return true;
    }
    if (key === "Escape" && checkedZnodes.size) {
      checkedZnodes.clear();
      return true;
    }
    return false;
  }

  /** Handles the keys that run an action or open the context menu. Returns whether the key was handled. */
  private handleActionKey(event: KeyboardEvent): boolean {
    const { tree, host } = this;
    const { key, shiftKey } = event;
    if (this.isReadOnly) return false;
    if (key === "ContextMenu" || (shiftKey && key === "F10")) {
      const { left = 0, top = 0 } = document.getElementById(getRowId(tree.activeLine))?.getBoundingClientRect() ?? {};
      return this.openMenu(tree.markedLine, left + KEYBOARD_MENU_INDENT_PX, top + ROW_HEIGHT_PX);
    }
    const action = this.getAction(event);
    // Without an active line, the key is left to the global shortcuts, which act on the znode in the inspector.
    if (!action || tree.activeLine < 0) return false;
    host.services.znodeActions.run(action, this.getTargets(tree.layout.at(tree.markedLine)), host.view);
    return true;
  }

  /** Opens the context menu for a line. Returns whether it was opened. */
  private openMenu(lineNumber: number, x: number, y: number): boolean {
    const { tree, host } = this;
    const line = tree.layout.at(lineNumber);
    if (this.isReadOnly || !isLoaded(line)) return false;
    tree.setActiveLine(lineNumber, line.path);
    return host.services.znodeActions.openMenu(host.view, this.getTargets(line), { x, y }, tree.treeElement);
  }

  /** Returns the znodes that an action on `line` applies to: the checked znodes, or else the line's own znode. */
  private getTargets(line: TreeLine | undefined): ActionTarget[] {
    const { checkedZnodes } = this;
    // As in a file manager, an action on an unchecked znode ignores the checked ones.
    if (isLoaded(line) && !checkedZnodes.has(line.path)) return [toSelectedZnode(line)];
    return checkedZnodes.size ? currentTargets(this.host.view, checkedZnodes) : [];
  }
}

/** Returns the number of the line that an event occurred on, or -1 if it was not on a tree item. */
function getLineNumber(event: Event): number {
  return Number((event.target as Element).closest<HTMLElement>("[data-line]")?.dataset["line"] ?? -1);
}

function isLoaded(line: TreeLine | undefined): line is LoadedLine {
  return line?.kind === "znode" && line.row !== null;
}

function toSelectedZnode({ path, row }: LoadedLine): SelectedZnode {
  const { version = 0, czxid = "", children = 0, kind, unreadable = false, redacted = false } = row;
  return { path, version, czxid, children, ephemeral: kind === "ephemeral", unreadable, redacted };
}

/**
 * Adds a range of the tree's znodes to the selection, and notifies the user if some of them could not be added.
 *
 * The range runs from the selection's anchor, which an earlier click has set, to the line number `endLine`. If there is
 * no anchor yet, the line that had the keyboard focus (`previousLine`) becomes the anchor.
 */
function selectRange(
  host: AppComponent,
  selection: ZnodeSelection,
  previousLine: TreeLine | undefined,
  endLine: number,
): void {
  const { layout } = host.services.tree;
  const fallbackAnchorPath = isLoaded(previousLine) ? previousLine.path : null;
  const anchorPath = selection.rangeStart(fallbackAnchorPath);
  if (anchorPath !== null) selection.setAnchor(anchorPath);
  // Without an anchor, or if the anchor has no line in the tree, the range is only `endLine`.
  const anchorLine = anchorPath === null ? undefined : layout.find(anchorPath);
  const startLine = anchorLine ?? endLine;

  const { znodes, skippedCount } = collectZnodes(layout, startLine, endLine);
  // The selection has a maximum size. `extend` adds as many znodes as fit, and returns whether all of them did.
  const isWithinLimit = selection.extend(znodes);
  if (isWithinLimit && skippedCount === 0) return;
  const skipped = pluralize(skippedCount, "row in the range is", "rows in the range are");
  const reason = isWithinLimit
    ? `${skipped} not loaded yet. Scroll through the range first.`
    : "This is the selection limit.";
  host.services.toasts.add("note", `${pluralize(selection.size, "znode")} selected.`, reason);
}

/**
 * Returns the loaded znodes between two lines, including both. `skippedCount` counts the znodes that are not loaded and
 * the lines beyond `MAX_RANGE_LINES`.
 */
function collectZnodes(layout: TreeLayout, startLine: number, endLine: number) {
  const first = Math.min(startLine, endLine);
  const last = Math.max(startLine, endLine);
  const lastExamined = Math.min(last, first + MAX_RANGE_LINES);
  const znodes: SelectedZnode[] = [];
  let skippedCount = last - lastExamined;
  for (let lineNumber = first; lineNumber <= lastExamined; lineNumber += 1) {
    const line = layout.at(lineNumber);
    if (isLoaded(line)) znodes.push(toSelectedZnode(line));
    else if (line?.kind === "znode") skippedCount += 1;
  }
  return { znodes, skippedCount };
}

/**
 * Calls `onLongPress` if the pointer stays down and in place after the `pointerdown` event `start`. Abort the returned
 * controller to stop waiting.
 */
function detectLongPress(start: PointerEvent, onLongPress: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  const stop = (): void => controller.abort();
  const timer = setTimeout(() => {
    stop();
    onLongPress();
  }, LONG_PRESS_MS);
  const handleMove = ({ clientX, clientY }: PointerEvent): void => {
    if (Math.hypot(clientX - start.clientX, clientY - start.clientY) > LONG_PRESS_TOLERANCE_PX) stop();
  };
  signal.addEventListener("abort", () => clearTimeout(timer));
  addEventListener("pointermove", handleMove, { signal });
  addEventListener("pointerup", stop, { signal });
  addEventListener("pointercancel", stop, { signal });
  return controller;
}
