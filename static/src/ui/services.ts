import { createContext } from "@lit/context";
import type { ApiClient } from "../api/client";
import type { TopicStore } from "../live/store";
import type { Clock } from "./clock";
import type { DialogManager } from "./dialog_manager";
import type { EditorLauncher } from "./editor_launcher";
import type { NavigationService } from "./navigation";
import type { Observable } from "./observable";
import type { PermissionStore } from "./permission_store";
import type { ToastQueue } from "./toasts";

/** The query parameters that pages and panels keep in the URL. */
export interface QueryParams extends Pick<Observable, "subscribe"> {
  getParam(name: string): string | null;
  /** Sets a parameter, or removes it if `value` is null. By default, this adds no entry to the history. */
  setParam(name: string, value: string | null, options?: { addsHistoryEntry: boolean }): void;
}

/**
 * The objects that live as long as the page.
 *
 * To add a service, a feature augments this interface and constructs the service in `createServices`.
 */
export interface Services {
  /** The current values of the topics that components subscribe to over the WebSocket. */
  readonly store: TopicStore;
  /** The client for the REST API. */
  readonly api: ApiClient;
  readonly toasts: ToastQueue;
  readonly dialogs: DialogManager;
  readonly clock: Clock;
  readonly query: QueryParams;
  readonly permissions: PermissionStore;
  readonly navigation: NavigationService;
  readonly editor: EditorLauncher;
  /** Unsubmitted form input, by key. It is kept here so that it survives navigation. See `Draft`. */
  readonly drafts: Map<string, unknown>;
}

export const servicesContext = createContext<Services>("services");
