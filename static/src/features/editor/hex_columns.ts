import { type Extension, RangeSetBuilder, StateField, type Text } from "@codemirror/state";
import {
  Decoration,
  type DecorationSet,
  type EditorView,
  lineNumbers,
  ViewPlugin,
  type ViewUpdate,
  WidgetType,
} from "@codemirror/view";
import { countHexBytes, hexLineToAscii } from "./hex";

/** The byte offset at which each line starts. */
const lineOffsets = StateField.define<number[]>({
  create: (state) => computeOffsets(state.doc),
  update: (offsets, transaction) => (transaction.docChanged ? computeOffsets(transaction.state.doc) : offsets),
});

function computeOffsets(doc: Text): number[] {
  const offsets = [0];
  for (const line of doc.iterLines()) offsets.push(offsets.at(-1)! + countHexBytes(line));
  return offsets;
}

class AsciiWidget extends WidgetType {
  constructor(readonly text: string) {
    super();
  }

  override eq(other: AsciiWidget): boolean {
    return other.text === this.text;
  }

  toDOM(): HTMLElement {
    const element = document.createElement("span");
    element.className = "cm-ascii";
    element.textContent = this.text;
    element.setAttribute("aria-hidden", "true");
    return element;
  }
}

function decorateVisibleLines(view: EditorView): DecorationSet {
  const builder = new RangeSetBuilder<Decoration>();
  for (const { from, to } of view.visibleRanges) {
    let position = from;
    while (position <= to) {
      const line = view.state.doc.lineAt(position);
      const widget = new AsciiWidget(hexLineToAscii(line.text));
      // `side: 1` draws the widget after the cursor when the cursor is at the end of the line.
      if (line.length) builder.add(line.to, line.to, Decoration.widget({ widget, side: 1 }));
      position = line.to + 1;
    }
  }
  return builder.finish();
}

const asciiColumn = ViewPlugin.fromClass(
  class {
    decorations: DecorationSet;

    constructor(view: EditorView) {
      this.decorations = decorateVisibleLines(view);
    }

    update(update: ViewUpdate): void {
      if (update.docChanged || update.viewportChanged) this.decorations = decorateVisibleLines(update.view);
    }
  },
  { decorations: (plugin) => plugin.decorations },
);

/** Shows the byte offset before each line of hex, and its bytes as ASCII after it. */
export const hexColumns: Extension = [
  lineOffsets,
  lineNumbers({
    formatNumber: (line, state) => (state.field(lineOffsets)[line - 1] ?? 0).toString(16).padStart(5, "0"),
  }),
  asciiColumn,
];
