import { undo } from "@codemirror/commands";
import { EditorView } from "@codemirror/view";
import { expect, it } from "vitest";
import { CodeEditor } from "../../../src/features/editor/code_editor";

it("undoes a replacement separately from the typing around it", () => {
  const host = document.createElement("div");
  const editor = new CodeEditor(host, { text: "first", syntax: "text", eol: "\n", onChange() {}, onValidate() {} });
  const view = EditorView.findFromDOM(host.shadowRoot?.querySelector(".cm-editor") as HTMLElement) as EditorView;
  // The user types, the application replaces the whole text, and the user types again.
  view.dispatch({ changes: { from: "first".length, insert: " mine" }, userEvent: "input.type" });
  editor.replace("theirs");
  view.dispatch({ changes: { from: "theirs".length, insert: "!" }, userEvent: "input.type" });
  expect(editor.text).toBe("theirs!");
  undo(view);
  expect(editor.text).toBe("theirs");
  undo(view);
  expect(editor.text).toBe("first mine");
  editor.destroy();
});
