import type { ReactiveControllerHost } from "lit";
import type { ApiClient } from "../../api/client";
import type { ChangeTracker } from "./change_tracker";
import { type EditBuffer, renderAndFocus } from "./edit_buffer";
import type { EditSession } from "./edit_session";
import type { LocatedIssue } from "./syntax";

/** What the footer of the editor dialog reports or asks. */
export class FooterState {
  /** The syntax errors in the text. */
  issues: readonly LocatedIssue[] = [];
  /** The open question: whether to close without saving, or whether to save despite this syntax error. */
  prompt: "close" | LocatedIssue | null = null;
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
    this.host.requestUpdate();
  }

  dismissPrompt(): void {
    this.prompt = null;
    void renderAndFocus(this.host, this.buffer);
  }
}

/** The parts of the editor dialog on which its commands operate. */
export interface EditorContext {
  /** The dialog. */
  host: ReactiveControllerHost;
  api: ApiClient;
  /** The path of the znode that is being edited. */
  path: string;
  /** Reads and writes the znode, and detects changes by other clients. */
  session: EditSession;
  /** Holds the text. */
  buffer: EditBuffer;
  changes: ChangeTracker;
  footer: FooterState;
}
