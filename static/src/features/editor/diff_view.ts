import { getChunks, MergeView, unifiedMergeView } from "@codemirror/merge";
import { EditorState, type Extension, Text } from "@codemirror/state";
import { EditorView, highlightSpecialChars, lineNumbers } from "@codemirror/view";
import { editorTheme } from "./editor_theme";
import { hexColumns } from "./hex_columns";
import { languageSupport, newlineSeparator } from "./language_support";
import type { DiffTexts } from "./diff_texts";
import type { Syntax } from "./syntax";

const MIN_TWO_COLUMN_WIDTH_PX = 760;

export interface DiffView {
  destroy(): void;
}

interface DiffViewOptions {
  widthPx: number;
  collapseUnchanged: boolean;
  /** The accessible names of the two sides. */
  leftLabel: string;
  rightLabel: string;
}

/**
 * Renders a read-only diff into the shadow root of `container`. The two sides are next to each other if there is enough
 * space. Otherwise, they are interleaved in one column.
 */
export function createDiffView(
  container: HTMLElement,
  { left, right, syntax }: DiffTexts,
  { widthPx, collapseUnchanged, leftLabel, rightLabel }: DiffViewOptions,
): DiffView {
  const root = container.shadowRoot ?? container.attachShadow({ mode: "open" });
  root.replaceChildren();
  root.adoptedStyleSheets = [];
  // CodeMirror collapses stretches of at least `minSize` unchanged lines, and keeps `margin` lines around each change.
  const config = { gutter: true, ...(collapseUnchanged ? { collapseUnchanged: { margin: 3, minSize: 8 } } : {}) };
  let view: MergeView | EditorView;
  if (widthPx >= MIN_TWO_COLUMN_WIDTH_PX) {
    const createSide = (doc: string, label: string, className: string) => ({
      doc,
      extensions: [readOnlyExtensions(syntax, label), EditorView.editorAttributes.of({ class: className })],
    });
    const sides = { a: createSide(left, leftLabel, "is-theirs"), b: createSide(right, rightLabel, "is-mine") };
    view = new MergeView({ ...sides, ...config, parent: root, root });
  } else {
    const extensions = [
      readOnlyExtensions(syntax, `${rightLabel}, with differences from: ${leftLabel}`),
      unifiedMergeView({ original: Text.of(left.split("\n")), mergeControls: false, ...config }),
    ];
    view = new EditorView({ doc: right, extensions, parent: root, root });
  }
  adoptDiffStyles(root);
  if (!collapseUnchanged) scrollToFirstChange(view instanceof MergeView ? view.b : view);
  return view;
}

function readOnlyExtensions(syntax: Syntax, label: string): Extension {
  return [
    EditorState.readOnly.of(true),
    EditorView.editable.of(false),
    newlineSeparator,
    highlightSpecialChars(),
    syntax === "hex" ? hexColumns : [lineNumbers(), EditorView.lineWrapping],
    languageSupport(syntax),
    EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
    editorTheme,
  ];
}

function scrollToFirstChange(view: EditorView): void {
  const [firstChunk] = getChunks(view.state)?.chunks ?? [];
  if (!firstChunk) return;
  // `fromB` is where the change starts on the right side. It can be past the end of the text.
  const position = Math.min(firstChunk.fromB, view.state.doc.length);
  view.dispatch({ effects: EditorView.scrollIntoView(position, { y: "center" }) });
}

/** Adds a style sheet that sizes the view and gives each side its own color. A CodeMirror theme cannot do this. */
function adoptDiffStyles(root: ShadowRoot): void {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(`
    :host { --side: var(--color-accent); }
    .is-theirs, .cm-deletedChunk { --side: var(--color-watch); }
    .is-mine { --side: var(--color-accent); }
    .cm-mergeView { height: 100%; overflow-y: auto; }
    .cm-mergeViewEditors { min-height: 100%; background: var(--color-surface-muted); }
    .cm-mergeView .cm-editor { height: auto; }
    .cm-mergeViewEditor + .cm-mergeViewEditor { border-left: 1px solid var(--color-divider); }
    .cm-editor .cm-deletedChunk { background: color-mix(in oklab, var(--side) 12%, transparent) !important; }
    .cm-editor .cm-deletedLineGutter { background: var(--color-watch) !important; }
    .cm-editor .cm-collapsedLines::before, .cm-editor .cm-collapsedLines::after { content: "…"; }
  `);
  root.adoptedStyleSheets = [...root.adoptedStyleSheets, sheet];
}
