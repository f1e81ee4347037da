// The keyboard shortcuts: the command that each key runs, and the dialog that lists them.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { getNextEntryId, getSummaryPosition } from "../features/summary";
import { hasApplicationList, hasPresenterKeys, isPlayingScenario } from "../live/overview";
import type { Command, ViewState, ZnodeActionId } from "../live/view";
import { Dialog } from "../ui/dialog";
import { messageDialog } from "../ui/form";
import { lab } from "./lab_loader";
import { getAvailablePages } from "./pages";
import "./shortcuts.css";

interface Shortcut {
  /** The key labels in the shortcuts dialog. */
  keys: readonly string[];
  description: string;
  /** Whether the shortcut is currently available. If it is not, the dialog omits it and its keys do nothing. */
  isAvailable?: (view: ViewState) => boolean;
  /** Maps the result of `getKeyName` to a command. It is absent if the focused widget handles the keys itself. */
  getCommand?: (key: string, view: ViewState) => Command | null;
}

interface ShortcutSection {
  title: string;
  shortcuts: readonly Shortcut[];
}

const KEY_LABELS: Record<string, string> = { " ": "Space", Escape: "Esc", Delete: "Del" };

const GLOBAL_SHORTCUTS: readonly Shortcut[] = [
  bind("/", "Search znodes (or Ctrl+K, or ⌘K)", () => ({ type: "focus-search" })),
  {
    ...bind(" ", "Freeze or unfreeze the view, or press the focused button", () => ({ type: "toggle-freeze" })),
    // A remote can send Space, also during the reset between two scenarios. Freezing would keep the next from starting.
    isAvailable: (view) => hasPresenterKeys(view) && (Boolean(view.playback) || !lab?.isLabBusy(view)),
  },
  {
    keys: ["[", "]"],
    description: "Show the previous or next event",
    getCommand: stepThroughSummary,
    isAvailable: (view) => !hasApplicationList(view),
  },
  {
    ...bind("a", "Add a node", () => ({ type: "run-action", method: "node.add", id: "" })),
    isAvailable: (view) => view.permissions.has("node.add"),
  },
  {
    keys: ["←", "→"],
    description: "Show the scenario’s previous or next step (or Page Up, and Page Down or Space)",
    getCommand: (key, view) => lab!.getStepCommandForKey(key, view),
    isAvailable: (view) => isPlayingScenario(view) && view.permissions.has("scenario.run"),
  },
  {
    ...bind("p", "Toggle the projector view", () => ({ type: "toggle-presentation" })),
    isAvailable: (view) => Boolean(view.status?.lab),
  },
  { ...bind("t", "Toggle light or dark mode", () => ({ type: "toggle-theme" })), isAvailable: hasPresenterKeys },
  bind("Escape", "Close, clear the selection, or return to the live view", () => ({ type: "escape" })),
  { keys: ["↑", "↓", "←", "→"], description: "Navigate the tree or the diagram" },
  bind("?", "Show keyboard shortcuts", () => ({ type: "open-dialog", name: "keys" })),
];

const TIME_BAR_SHORTCUTS: readonly Shortcut[] = [
  { keys: ["←", "→"], description: "Go to the previous or next event" },
  { keys: ["Shift", "←", "→"], description: "Step backward or forward" },
  { keys: ["+", "−"], description: "Zoom in or out" },
  { keys: ["Home", "End"], description: "Go to the start of the recording, or return to the live view" },
];

const ZNODE_SHORTCUTS: readonly Shortcut[] = [
  bind("Shift+N", "Create a child", znodeAction("create")),
  { ...bind("Shift+E", "Edit data", znodeAction("edit")), isAvailable: (view) => view.hasEditor },
  bind("Shift+M", "Rename or move", znodeAction("move")),
  bind("F2", "Rename or move", znodeAction("move")),
  bind("Delete", "Delete it, or all selected znodes", znodeAction("delete")),
];

const TYPE_AHEAD: Shortcut = { keys: ["a…z"], description: "Jump to a name" };

const TREE_SHORTCUTS: readonly Shortcut[] = [
  TYPE_AHEAD,
  { keys: ["Insert"], description: "Create a child" },
  { keys: ["F2"], description: "Rename or move" },
  { keys: ["Del"], description: "Delete it, or all selected znodes" },
  { keys: ["Space"], description: "Add to the selection (or Ctrl+click)" },
  { keys: ["Shift", "↑", "↓"], description: "Select a range (or Shift+click)" },
  { keys: ["Shift", "F10"], description: "Open the context menu (or right-click, or long-press)" },
];

/** Returns the shortcuts that are available to the user. The first section has the global ones. */
export function getShortcutSections(view: ViewState): ShortcutSection[] {
  const pageShortcuts = (hasPresenterKeys(view) ? getAvailablePages(view) : []).map((page) =>
    bind(page.key, page.title, () => ({ type: "navigate", page: page.name })),
  );
  const sections: ShortcutSection[] = [{ title: "", shortcuts: [...GLOBAL_SHORTCUTS, ...pageShortcuts] }];
  if (view.recording) sections.push({ title: "In the time bar", shortcuts: TIME_BAR_SHORTCUTS });
  if (view.pathPermissions.canDoMoreThanRead) {
    sections.push({ title: "For the selected znode", shortcuts: ZNODE_SHORTCUTS });
    sections.push({ title: "In the tree", shortcuts: TREE_SHORTCUTS });
  } else {
    sections.push({ title: "In the tree", shortcuts: [TYPE_AHEAD] });
  }
  return sections.map(({ title, shortcuts }) => ({
    title,
    shortcuts: shortcuts.filter(({ isAvailable }) => isAvailable?.(view) ?? true),
  }));
}

/** Returns the command for the result of `getKeyName`, or null if the key does nothing now. */
export function getCommandForKey(key: string, view: ViewState): Command | null {
  const commands = getShortcutSections(view).flatMap(({ shortcuts }) =>
    shortcuts.map(({ getCommand }) => getCommand?.(key, view)),
  );
  return commands.find(Boolean) ?? null;
}

/** Creates a shortcut for a single key. */
function bind(key: string, description: string, getCommand: (view: ViewState) => Command | null): Shortcut {
  return {
    keys: (KEY_LABELS[key] ?? key).split("+"),
    description,
    getCommand: (pressedKey, view) => (pressedKey === key ? getCommand(view) : null),
  };
}

/** Steps through the overview's summary, in which each entry describes a chain of related events. */
function stepThroughSummary(key: string, view: ViewState): Command | null {
  if (key === "[") return showPreviousEntry(view);
  if (key === "]") return showNextEntry(view);
  return null;
}

function showPreviousEntry(view: ViewState): Command | null {
  const previousId = getSummaryPosition(view)?.previousId;
  return previousId ? { type: "show-event-chain", id: previousId } : null;
}

function showNextEntry(view: ViewState): Command | null {
  const hasNextEntry = Boolean(getSummaryPosition(view)?.nextId);
  if (!hasNextEntry) return null;
  // `getNextEntryId` returns null if the next entry is the latest one, so that the summary follows new entries again.
  return { type: "show-event-chain", id: getNextEntryId(view) };
}

function znodeAction(action: ZnodeActionId): (view: ViewState) => Command | null {
  return (view) => (view.availableZnodeActions.includes(action) ? { type: "znode-action", action } : null);
}

/** Lists the keyboard shortcuts that are available to the user. */
@customElement("zs-shortcuts-dialog")
export class ShortcutsDialog extends Dialog {
  readonly kind = "keys";

  protected override render(): TemplateResult {
    // The first section has the global shortcuts, and fills the left column. The other sections share the right column.
    const [global, ...contextual] = getShortcutSections(this.view).map(renderSection);
    const columns = html`<div class="shortcut-columns">
      <section>${global}</section>
      ${contextual.length ? html`<section>${contextual}</section>` : nothing}
    </div>`;
    return messageDialog("Keyboard shortcuts", columns, this.close);
  }
}

function renderSection({ title, shortcuts }: ShortcutSection): TemplateResult {
  const rows = shortcuts.map(
    ({ keys, description }) =>
      html`<dt>${keys.map((key) => html`<kbd>${key}</kbd>`)}</dt>
        <dd>${description}</dd>`,
  );
  return html`${title ? html`<h3 class="shortcut-heading">${title}</h3>` : nothing}
    <dl class="shortcut-list">${rows}</dl>`;
}
