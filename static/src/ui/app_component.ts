import { consume, createContext } from "@lit/context";
import { state } from "lit/decorators.js";
import { Component } from "./component";
import type { ViewState } from "../live/view";
import { type Services, servicesContext } from "./services";

export const viewContext = createContext<ViewState>("view");

/**
 * A component that needs the shared services (such as the API client) or the view state (what the page displays).
 *
 * Both are available once the element is connected, so do not read them in constructors or field initializers.
 */
export class AppComponent extends Component {
  @consume({ context: servicesContext })
  services!: Services;

  /** The component re-renders whenever the view state changes. */
  @consume({ context: viewContext, subscribe: true })
  @state()
  view!: ViewState;
}
