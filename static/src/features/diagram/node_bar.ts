import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { truncateName } from "../../format/truncated_names";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import {
  type Action,
  describeNodeAction,
  describeServerAction,
  NODE_ACTIONS,
  renderActionList,
  SERVER_ACTIONS,
} from "../actions";
import { getClockIntervalMs } from "../../live/nodes";
import { getNodeStatusLines } from "./node_status";
import { formatRole } from "../../format/servers";
import "./node_bar.css";

/** The bar has space only for the common actions. */
const OMITTED_METHODS = new Set(["server.wipe", "server.remove"]);

interface ToolbarTarget {
  id: string;
  name: string;
  status: string;
  actions: readonly Action[];
  availableVerbs: string[] | undefined;
  describe: (action: Action) => string;
}

/**
 * The toolbar for the selected server or node. In presentation mode, which is meant for projectors, it replaces the
 * details pane.
 */
@customElement("zs-node-bar")
export class NodeBar extends AppComponent {
  constructor() {
    super();
    // An interval of 0 stops the clock while the toolbar is hidden.
    new ClockController(this, () => (this.view.presentationMode ? getClockIntervalMs(this.view) : 0));
  }

  protected override render(): TemplateResult | typeof nothing {
    return renderNodeBar(this.view);
  }
}

export function renderNodeBar(view: ViewState): TemplateResult | typeof nothing {
  const target = view.presentationMode ? getTarget(view) : null;
  if (!target) return nothing;
  const actions = target.actions.filter(({ method }) => !OMITTED_METHODS.has(method));
  return html`<div class="node-bar" role="toolbar" aria-label="Actions for ${target.name}">
    <p><b>${target.name}</b> <span>${target.status}</span></p>
    ${renderActionList(view, target.id, actions, target.availableVerbs, target.describe)}
    <button
      class="icon-btn"
      aria-label="Close"
      data-tooltip="Close (Esc)"
      @click=${() => view.dispatch({ type: "close-inspector" })}
    >
      ${icon("i-x")}
    </button>
  </div>`;
}

function getTarget({ selection, diagram, ensemble, now }: ViewState): ToolbarTarget | null {
  const node = selection?.kind === "node" ? diagram?.nodes[selection.id] : undefined;
  if (diagram && node)
    return {
      id: node.id,
      name: truncateName(node.name),
      status: getNodeStatusLines(node, diagram, now)
        .map(({ text }) => text)
        .join(", "),
      actions: NODE_ACTIONS,
      availableVerbs: node.lab?.actions,
      describe: (action) => describeNodeAction(action, node, diagram),
    };
  const server = selection?.kind === "server" ? ensemble?.servers[selection.id] : undefined;
  if (ensemble && server)
    return {
      id: server.id,
      name: `server ${escapeInvisible(server.id)}`,
      status: formatRole(server),
      actions: SERVER_ACTIONS,
      availableVerbs: server.actions,
      describe: (action) => describeServerAction(action, server, ensemble),
    };
  return null;
}
