import type { EditorContext } from "./editor_context";
import { formatText } from "./format_text";
import { renderAndFocus } from "./render_and_focus";
import type { Syntax } from "./syntax";

/** The commands in the toolbar of the editor dialog. */
export class ToolbarCommands {
  isFormatting = false;

  constructor(private readonly context: EditorContext) {}

  async format(): Promise<void> {
    const { host, api, buffer, footer } = this.context;
    const { codeEditor } = buffer;
    if (!codeEditor || this.isFormatting) return;
    const originalText = codeEditor.text;
    this.isFormatting = true;
    host.requestUpdate();
    const result = await formatText(originalText, codeEditor.syntax, api);
    this.isFormatting = false;
    if (result.text === undefined) {
      footer.message = `Cannot format: ${result.error}`;
    } else if (codeEditor.text !== originalText) {
      // The user typed while the text was being formatted. Drop the result, so that the new input is not lost.
      footer.message = "";
    } else if (result.text === originalText) {
      footer.message = "Already formatted.";
    } else {
      codeEditor.replace(result.text);
    }
    void renderAndFocus(host, buffer);
  }

  /** Shows the same bytes in another syntax, such as JSON or hex, if they can be converted. */
  setSyntax(syntax: Syntax): void {
    const { host, buffer, changes, footer } = this.context;
    const { codeEditor } = buffer;
    if (!codeEditor || syntax === codeEditor.syntax) return;
    if (buffer.trySetSyntax(syntax)) {
      footer.issues = [];
    } else if (codeEditor.syntax === "hex") {
      footer.message = "These bytes are not valid UTF-8 text.";
    } else {
      // The text is invalid JSON that must be saved on one line, so it has no bytes to show as hex. The syntax error is
      // reported in `footer.issues`.
      footer.message = "";
    }
    changes.refresh();
    void renderAndFocus(host, buffer);
  }

  /** Chooses whether JSON that is indented for editing is saved on one line. */
  setSavesOnOneLine(isEnabled: boolean): void {
    this.context.buffer.setSavesOnOneLine(isEnabled);
    this.context.changes.refresh();
  }

  /** Chooses whether saving reapplies the encodings, such as gzip, that were removed for editing. */
  setKeepsEncodings(isEnabled: boolean): void {
    this.context.buffer.keepsEncodings = isEnabled;
    this.context.changes.refresh();
  }
}
