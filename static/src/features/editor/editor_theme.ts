import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView, highlightTrailingWhitespace } from "@codemirror/view";
import { tags } from "@lezer/highlight";

const highlightStyle = HighlightStyle.define([
  {
    tag: [tags.propertyName, tags.definition(tags.propertyName), tags.tagName, tags.definition(tags.variableName)],
    color: "var(--color-text)",
    fontWeight: "650",
  },
  { tag: [tags.string, tags.attributeValue, tags.content], color: "var(--color-ensemble)" },
  {
    tag: [tags.number, tags.bool, tags.null, tags.atom, tags.keyword, tags.labelName, tags.typeName],
    color: "var(--color-accent)",
  },
  {
    tag: [tags.comment, tags.processingInstruction, tags.documentMeta, tags.meta],
    color: "var(--color-text-muted)",
    fontStyle: "italic",
  },
  { tag: [tags.punctuation, tags.bracket, tags.angleBracket, tags.separator], color: "var(--color-text-secondary)" },
  { tag: [tags.attributeName, tags.quote], color: "var(--color-text-secondary)" },
  { tag: tags.invalid, color: "var(--color-danger)" },
]);

const baseTheme = EditorView.theme({
  // The text area. "&" is the editor's root element.
  "&": { height: "100%", color: "var(--color-text)", backgroundColor: "var(--color-surface-muted)", fontSize: "14px" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--font-mono)", lineHeight: "21px", fontVariantNumeric: "tabular-nums" },
  ".cm-content": { padding: "12px 0", caretColor: "var(--color-text)" },
  ".cm-line": { padding: "0 16px 0 8px" },

  // Line numbers, the cursor and the selection.
  ".cm-gutters": {
    backgroundColor: "var(--color-surface-muted)",
    color: "var(--color-text-muted)",
    border: "0",
    paddingLeft: "8px",
  },
  ".cm-lineNumbers .cm-gutterElement": { padding: "0 8px 0 4px", minWidth: "32px" },
  ".cm-activeLine, .cm-activeLineGutter": { backgroundColor: "color-mix(in oklab, var(--color-text) 5%, transparent)" },
  ".cm-activeLineGutter": { color: "var(--color-text)" },
  ".cm-cursor": { borderLeftColor: "var(--color-text)", borderLeftWidth: "2px" },
  // The long selector matches the specificity of CodeMirror's default rule for a focused editor.
  "&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground": {
    background: "var(--color-accent-tint)",
  },
  ".cm-selectionMatch": { backgroundColor: "color-mix(in oklab, var(--color-gold) 22%, transparent)" },

  // Brackets, control characters and folded code.
  "&.cm-focused .cm-matchingBracket": { backgroundColor: "transparent", outline: "1.5px solid var(--color-border)" },
  "&.cm-focused .cm-nonmatchingBracket": { backgroundColor: "transparent", color: "var(--color-danger)" },
  ".cm-specialChar": { color: "var(--color-danger)", backgroundColor: "var(--color-danger-tint)", borderRadius: "3px" },
  ".cm-trailingSpace": {
    backgroundColor: "color-mix(in oklab, var(--color-danger) 35%, transparent)",
    borderBottom: "2px dotted var(--color-danger)",
  },
  ".cm-foldGutter span": { color: "var(--color-text-muted)" },
  ".cm-foldPlaceholder": {
    backgroundColor: "var(--color-surface)",
    border: "1px solid var(--color-border)",
    color: "var(--color-text-secondary)",
    padding: "0 6px",
  },

  // The ASCII column next to each line in the hex editor.
  ".cm-ascii": { marginLeft: "20px", color: "var(--color-text-secondary)", pointerEvents: "none", whiteSpace: "pre" },

  // Syntax errors: the underline, the marker in the gutter, and the tooltip.
  ".cm-lintRange-error": {
    backgroundImage: "none",
    textDecoration: "underline wavy var(--color-danger) 1.5px",
    textUnderlineOffset: "3px",
  },
  ".cm-lintPoint-error:after": { borderBottomColor: "var(--color-danger)" },
  ".cm-gutter-lint": { width: "14px" },
  ".cm-gutter-lint .cm-gutterElement": { padding: "0" },
  ".cm-lint-marker-error": {
    content: "none", // Replaces the default icon with a small square.
    width: "8px",
    height: "8px",
    margin: "6px 3px",
    borderRadius: "2px",
    background: "var(--color-danger)",
  },
  ".cm-tooltip": {
    backgroundColor: "var(--color-surface)",
    color: "var(--color-text)",
    border: "1.5px solid var(--color-border)",
    borderRadius: "8px",
    overflow: "hidden",
  },
  ".cm-diagnostic": { padding: "6px 12px", fontFamily: "var(--font-sans)", fontSize: "14px", lineHeight: "20px" },
  ".cm-diagnostic-error": { borderLeft: "4px solid var(--color-danger)" },

  // The search panel and its matches.
  ".cm-panels": { backgroundColor: "var(--color-surface)", color: "var(--color-text)" },
  ".cm-panels.cm-panels-top": { borderBottom: "1px solid var(--color-divider)" },
  ".cm-panels.cm-panels-bottom": { borderTop: "1px solid var(--color-divider)" },
  ".cm-panel.cm-search": { padding: "8px 32px 8px 12px", fontFamily: "var(--font-sans)", fontSize: "14px" },
  ".cm-panel.cm-search label": { fontSize: "14px", whiteSpace: "nowrap" },
  ".cm-textfield": {
    maxWidth: "30vw",
    backgroundColor: "var(--color-surface)",
    color: "var(--color-text)",
    border: "1px solid var(--color-border)",
    borderRadius: "4px",
    fontSize: "14px",
    padding: "2px 6px",
  },
  ".cm-button": {
    backgroundImage: "none",
    backgroundColor: "var(--color-surface)",
    color: "var(--color-text)",
    border: "1px solid var(--color-border)",
    borderRadius: "4px",
    fontSize: "14px",
  },
  ".cm-searchMatch": { backgroundColor: "color-mix(in oklab, var(--color-gold) 35%, transparent)" },
  ".cm-searchMatch, .cm-searchMatch span": { color: "var(--color-text)" },
  ".cm-searchMatch-selected, .cm-searchMatch-selected span": {
    backgroundColor: "var(--color-gold)",
    color: "var(--color-on-gold)",
  },
  ".cm-search input, .cm-search button": { fontFamily: "inherit", verticalAlign: "middle" },
  ".cm-search button, .cm-search label": { textTransform: "capitalize" },
  ".cm-panel.cm-search [name=close]": { padding: "4px 8px", color: "inherit", fontSize: "20px" },
  // "all" would need multiple selections.
  ".cm-search [name=select]": { display: "none" },

  // The diff view. `--side` is the color of the side that a change belongs to, and diff_view.ts sets it.
  ".cm-changedLine": { backgroundColor: "color-mix(in oklab, var(--side) 12%, transparent) !important" },
  ".cm-changedText, .cm-deletedText": {
    background: "color-mix(in oklab, var(--side) 30%, transparent) !important",
    borderRadius: "2px",
  },
  // Syntax colors have too little contrast on that background.
  ".cm-changedText, .cm-changedText *, .cm-deletedText, .cm-deletedText *": { color: "var(--color-text) !important" },
  ".cm-changeGutter": { width: "4px", paddingLeft: "0" },
  ".cm-changedLineGutter": { background: "var(--side) !important" },
  ".cm-collapsedLines": {
    color: "var(--color-text-secondary)",
    background: "var(--color-surface)",
    padding: "4px 12px",
    fontFamily: "var(--font-sans)",
    fontSize: "14px",
  },
  ".cm-deletedChunk": {
    backgroundColor: "color-mix(in oklab, var(--color-danger) 12%, transparent)",
    paddingLeft: "8px",
  },
  ".cm-insertedLine, .cm-deletedLine, .cm-deletedLine del": { textDecoration: "none" },
});

/** The editor's colors and spacing. They refer to the page's CSS variables, which the shadow root inherits. */
export const editorTheme = [baseTheme, syntaxHighlighting(highlightStyle), highlightTrailingWhitespace()];
