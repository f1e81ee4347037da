import type { ReactiveControllerHost } from "lit";
import type { ApiClient } from "../../api/client";
import type { ChangeTracker } from "./change_tracker";
import type { EditBuffer } from "./edit_buffer";
import type { EditSession } from "./edit_session";
import type { FooterState } from "./footer_state";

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
