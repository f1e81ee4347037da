import type { ReactiveControllerHost } from "lit";
import type { LocatedIssue } from "./code_editor";
import type { EditBuffer } from "./edit_buffer";
import { renderAndFocus } from "./render_and_focus";

/** What the footer of the editor dialog reports or asks. */
export class FooterState {
  /** The syntax errors in the text. */
  issues: readonly LocatedIssue[] = [];
  /** The open question: whether to close without saving, or whether to save despite a syntax error. */
  prompt: "close" | "syntax-error" | null = null;
  /** The feedback on the last command, or "" if there is none. */
  message = "";

  constructor(
    private readonly host: ReactiveControllerHost,
    private readonly buffer: EditBuffer,
  ) {}

  showMessage(message: string): void {
    this.message = message;
    this.host.requestUpdate();
  }

  showIssues(issues: readonly LocatedIssue[]): void {
    this.issues = issues;
    if (!issues.length && this.prompt === "syntax-error") this.prompt = null;
    this.host.requestUpdate();
  }

  dismissPrompt(): void {
    this.prompt = null;
    void renderAndFocus(this.host, this.buffer);
  }
}
