import { ADD_NODE, ADD_SERVER, findAction, HEAL_ALL } from "../features/overview";
import { lab } from "./lab_loader";

/** Names an action in notifications: "Kill node-3", "Stop server 2", "Slow server 1 and the other servers". */
export function describeAction(method: string, id: string): string {
  const label = findAction(method)?.label ?? method;
  if (!id || [ADD_NODE, ADD_SERVER, HEAL_ALL].some((action) => action.method === method)) return label;
  // The ID of a link has the form "FROM>TO". The `lab` module is null unless the page shows the demo lab.
  const [from = "", to = ""] = id.split(">");
  if (method.startsWith("link.") && to && lab)
    return `${label} ${lab.formatEndpoint(from)} and ${lab.formatPeer(from, to)}`;
  return `${label} ${method.startsWith("server.") ? `server ${id}` : id}`;
}
