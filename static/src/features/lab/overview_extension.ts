// Adds the demo lab's network faults to the actions for a node (client process) or a server. These actions partition,
// slow down or heal its network links.
import { extendOverview } from "../overview";
import { renderLinkActions } from "./link_actions";

extendOverview({
  renderNodeActions: (view, node) => renderLinkActions(view, node.id),
  renderServerActions: (view, serverId) => renderLinkActions(view, `server-${serverId}`),
});
