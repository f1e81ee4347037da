// Adds the actions that partition, slow down or heal links to the panes of nodes and servers.
import { extendOverview } from "../../live/overview";
import { renderLinkActions } from "./links";
import { getShownRun } from "./scenario_run";

extendOverview({
  showsScenario: (view) => getShownRun(view) !== null,
  renderNodeActions: (view, node) => renderLinkActions(view, node.id),
  renderServerActions: (view, serverId) => renderLinkActions(view, `server-${serverId}`),
});
