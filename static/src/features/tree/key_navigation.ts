// Decides what each navigation key does in the tree.
//
// A line is one row of the flattened tree: a znode, a deleted znode, a toolbar or a note. The active line has the
// keyboard focus, and is -1 if there is none. Type-ahead moves to a name as the user types its first characters.
import type { TreeLayout, TreeLine } from "./layout";

/** Type-ahead searches at most this many lines. */
const MAX_TYPE_AHEAD_LINES = 5_000;
/** Each of these characters, including the space, is a shortcut of the page, so type-ahead ignores it. */
const GLOBAL_SHORTCUT_KEYS = " /?[]";

const UP = -1;
const DOWN = 1;

/** The effect of a key. An empty object means that the key was handled but does nothing. */
export interface KeyEffect {
  moveTo?: number;
  togglePath?: string;
  selectPath?: string;
}

interface KeyContext {
  layout: TreeLayout;
  activeLine: number;
  linesPerPage: number;
  isExpanded: (path: string) => boolean;
  /** The characters typed so far, including this key. */
  typedPrefix: string;
}

/** Implements the keys of the ARIA tree pattern. Returns null for other keys. */
export function getKeyEffect(key: string, context: KeyContext): KeyEffect | null {
  const { layout, activeLine, linesPerPage, isExpanded } = context;
  const line = layout.at(activeLine);
  const path = line && "path" in line ? line.path : null;
  const isParent = path !== null && line?.kind === "znode" && Boolean(line.row?.children);
  switch (key) {
    case "ArrowDown":
      return moveToItem(layout, activeLine + 1, DOWN);
    case "ArrowUp":
      return moveToItem(layout, activeLine - 1, UP);
    case "PageDown":
      return moveToItem(layout, Math.min(activeLine + linesPerPage, layout.length - 1), UP);
    case "PageUp":
      return moveToItem(layout, Math.max(activeLine - linesPerPage, 0), DOWN);
    case "Home":
      return moveToItem(layout, 0, DOWN);
    case "End":
      return moveToItem(layout, layout.length - 1, UP);
    case "ArrowRight":
      if (!isParent) return {};
      return isExpanded(path) ? moveToItem(layout, activeLine + 1, DOWN) : { togglePath: path };
    case "ArrowLeft": {
      if (isParent && isExpanded(path)) return { togglePath: path };
      const parentLine = line && layout.find(line.parent);
      return parentLine === undefined ? {} : { moveTo: parentLine };
    }
    case "Enter":
    case " ":
      return path === null ? {} : { selectPath: path };
  }
  return isTypeAheadKey(key) ? moveToPrefix(layout, activeLine, context.typedPrefix.toLowerCase()) : null;
}

export function isTypeAheadKey(key: string): boolean {
  return Array.from(key).length === 1 && !GLOBAL_SHORTCUT_KEYS.includes(key);
}

/** Moves to the line `start`. If that is a toolbar or a note, continues in `direction` to the next tree item. */
function moveToItem(layout: TreeLayout, start: number, direction: typeof UP | typeof DOWN): KeyEffect {
  for (let lineNumber = start; lineNumber >= 0 && lineNumber < layout.length; lineNumber += direction) {
    const kind = layout.at(lineNumber)?.kind;
    if (kind === "znode" || kind === "deleted") return { moveTo: lineNumber };
  }
  return {};
}

/**
 * Moves to the next name that starts with the typed text. Typing one character repeatedly cycles through the names
 * that start with it. The search for a longer prefix starts at the active line, which may still match.
 */
function moveToPrefix(layout: TreeLayout, activeLine: number, typed: string): KeyEffect {
  const isRepeat = Array.from(typed).every((character) => character === typed[0]);
  const prefix = isRepeat ? typed[0]! : typed;
  const start = isRepeat ? activeLine + 1 : Math.max(activeLine, 0);
  for (let step = 0; step < Math.min(layout.length, MAX_TYPE_AHEAD_LINES); step += 1) {
    const lineNumber = (start + step) % layout.length;
    if (getName(layout.at(lineNumber))?.toLowerCase().startsWith(prefix)) return { moveTo: lineNumber };
  }
  return {};
}

function getName(line: TreeLine | undefined): string | undefined {
  if (line?.kind === "deleted") return line.tombstone.name;
  return line?.kind === "znode" ? line.row?.name : undefined;
}
