import type { ZnodeActionId } from "../../live/command";
import type { AppComponent } from "../../ui/app_component";
import { type ActionTarget, currentTargets, type ZnodeSelection } from "../znodes";
import { getKeyEffect, isTypeAheadKey } from "./key_navigation";
import type { TreeLine } from "./layout";
import { isLoaded, toSelectedZnode } from "./loaded_line";
import { detectLongPress } from "./long_press";
import { getRowId } from "./row_element";
import { ROW_HEIGHT_PX } from "./scroll_scale";
import { selectRange } from "./select_range";
import type { VirtualTree } from "./virtual_tree";

const KEYBOARD_MENU_INDENT_PX = 40;
const TYPE_AHEAD_TIMEOUT_MS = 800;

/** Letters are not bound to actions here, because they are used for type-ahead. */
const ACTION_KEYS: Record<string, ZnodeActionId> = { Delete: "delete", F2: "rename", Insert: "create" };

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
    const previouslyActiveLine = tree.layout.at(tree.activeLine);
    tree.setActiveLine(lineNumber, line.path);
    if (target.closest("[data-expander]")) return tree.toggle(line.path);
    if (!this.isReadOnly && isLoaded(line)) {
      // Shift-click checks the znodes from the previous click, or else from the previously active line, to this line.
      if (event.shiftKey) return selectRange(this.host, checkedZnodes, previouslyActiveLine, lineNumber);
      const togglesCheckbox = event.ctrlKey || event.metaKey || target.closest(".row-checkbox");
      if (togglesCheckbox) return checkedZnodes.toggle(toSelectedZnode(line));
    }
    this.handlePlainClick(line.path);
  };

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

  readonly handleDoubleClick = (event: MouseEvent): void => {
    const line = this.tree.layout.at(getLineNumber(event));
    const isOnControl = (event.target as Element).closest("[data-expander], .row-checkbox") !== null;
    if (isLoaded(line) && line.row.children && !isOnControl) this.tree.toggle(line.path);
  };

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
  private handleNavigationKey({ key, timeStamp }: KeyboardEvent): boolean {
    const { tree } = this;
    if (isTypeAheadKey(key)) {
      const isContinuation = timeStamp - this.typeAhead.at < TYPE_AHEAD_TIMEOUT_MS;
      this.typeAhead = { prefix: isContinuation ? this.typeAhead.prefix + key : key, at: timeStamp };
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
    if (effect.selectPath !== undefined) tree.select(effect.selectPath);
    if (effect.moveTo !== undefined) tree.moveActiveLine(effect.moveTo);
    return true;
  }

  /** Handles the keys that check or uncheck znodes. Returns whether the key was handled. */
  private handleCheckboxKey(event: KeyboardEvent): boolean {
    const { checkedZnodes, tree } = this;
    if (this.isReadOnly) return false;
    const { key, shiftKey } = event;
    const line = tree.layout.at(tree.activeLine);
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
  private handleActionKey({ key, shiftKey }: KeyboardEvent): boolean {
    const { tree, host } = this;
    if (this.isReadOnly) return false;
    if (key === "ContextMenu" || (shiftKey && key === "F10")) {
      const { left = 0, top = 0 } = document.getElementById(getRowId(tree.activeLine))?.getBoundingClientRect() ?? {};
      return this.openMenu(tree.activeLine, left + KEYBOARD_MENU_INDENT_PX, top + ROW_HEIGHT_PX);
    }
    const action = ACTION_KEYS[key];
    const line = tree.layout.at(tree.activeLine);
    // Without an active line, the key is left to the global shortcuts, which act on the znode in the inspector.
    if (!action || !line) return false;
    host.services.znodeActions.run(action, this.getTargets(line), host.view);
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
  private getTargets(line: TreeLine): ActionTarget[] {
    const { checkedZnodes } = this;
    // As in a file manager, an action on an unchecked znode ignores the checked ones.
    if (isLoaded(line) && !checkedZnodes.has(line.path)) {
      const { children = 0, kind, unreadable = false, redacted = false } = line.row;
      return [{ path: line.path, children, ephemeral: kind === "ephemeral", unreadable, redacted }];
    }
    return checkedZnodes.size ? currentTargets(this.host.view, checkedZnodes) : [];
  }
}

/** Returns the number of the line that an event occurred on, or -1 if it was not on a tree item. */
function getLineNumber(event: Event): number {
  return Number((event.target as Element).closest<HTMLElement>("[data-line]")?.dataset["line"] ?? -1);
}
