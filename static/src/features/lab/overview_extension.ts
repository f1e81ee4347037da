// Adds the demo lab's network faults to the actions for a node (client process) or a server. These actions partition,
// slow down or heal its network links.
import { extendOverview } from "../../live/overview";
import { renderLinkActions } from "./links";

extendOverview({
  renderNodeActions: (view, node) => renderLinkActions(view, node.id),
  renderServerActions: (view, serverId) => renderLinkActions(view, `server-${serverId}`),
});
