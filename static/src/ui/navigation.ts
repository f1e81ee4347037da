import type { SearchMatch } from "../format/content";
import type { Command } from "../live/view";
import { Observable } from "./observable";

/** In milliseconds since the epoch. */
export interface TimeRange {
  from: number;
  to: number;
}

/** What the znode pane should reveal: the changes in a time range, or a search match in the data. */
export type ZnodeRequest = { path: string } & ({ range: TimeRange } | { match: SearchMatch });

/**
 * Lets one feature open another feature's view without importing that feature. The destination component may not exist
 * yet, so each request is stored until that component collects it with a `take…Request` method.
 */
export class NavigationService extends Observable {
  private znodeRequest: ZnodeRequest | null = null;
  private sessionRequest: string | null = null;

  constructor(private readonly dispatch: (command: Command) => void) {
    super();
  }

  /** Selects a znode in the tree and the inspector. */
  showZnode(path: string): void {
    this.dispatch({ type: "select", selection: { kind: "znode", path } });
  }

  /** Shows the changes to a subtree in a time range. */
  showChanges(path: string, range: TimeRange): void {
    this.znodeRequest = { path, range };
    this.showZnode(path);
    this.notify();
  }

  /** Highlights a search match when the znode is next displayed. */
  highlightMatch(path: string, match: SearchMatch): void {
    this.znodeRequest = { path, match };
    this.notify();
  }

  /** Opens a session, whether it is live or has ended. */
  showSession(id: string): void {
    this.sessionRequest = id;
    this.dispatch({ type: "navigate", page: "sessions" });
    this.notify();
  }

  takeZnodeRequest(path: string): ZnodeRequest | null {
    const request = this.znodeRequest;
    if (request?.path !== path) return null;
    this.znodeRequest = null;
    return request;
  }

  takeSessionRequest(): string | null {
    const request = this.sessionRequest;
    this.sessionRequest = null;
    return request;
  }
}
