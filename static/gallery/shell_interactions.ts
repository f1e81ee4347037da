// Shows the states that a user would reach by clicking. Comments that start with "&" describe query parameters.
import type { ActionMethod } from "../src/api/actions";
import { ReconfigDialog } from "../src/features/ensemble";
import { JobDialog } from "../src/features/jobs";
import type { Selection, ViewState, ZnodeActionId } from "../src/live/view";
import type { Services } from "../src/ui/services";

export function replayInteractions(
  query: URLSearchParams,
  dispatch: ViewState["dispatch"],
  toasts: Services["toasts"],
): void {
  // &select=/config, &select=1 and &select=node-3 select a znode, a server and a client process, respectively.
  const selectedId = query.get("select");
  if (selectedId) dispatch({ type: "select", selection: parseSelection(selectedId) });
  // &dialog=keys|share opens that dialog.
  const dialogName = query.get("dialog");
  if (dialogName === "keys" || dialogName === "share") dispatch({ type: "open-dialog", name: dialogName });
  // &act=server.kill+1 opens the confirmation dialog for an action, given as its method and its target.
  const [method, targetId = ""] = (query.get("act") ?? "").split(" ");
  if (method) dispatch({ type: "run-action", method: method as ActionMethod, id: targetId });
  // &toast shows an error notification.
  if (query.has("toast"))
    toasts.add(
      "problem",
      "Kill server 1: failed.",
      "Without server 1, only 1 of 3 servers would be up, and a quorum needs 2. Writes would fail until a " +
        "server is restarted. Start another server first, or confirm to proceed anyway.",
    );
}

/** Parses a znode's path, a server's ID or the name of a node (a client process). */
function parseSelection(id: string): Selection {
  if (id.startsWith("/")) return { kind: "znode", path: id };
  return /^\d/.test(id) ? { kind: "server", id } : { kind: "node", id };
}

/**
 * Shows the states that need write permissions, which &may grants:
 *
 * - &action=create&on=/a,/b opens the dialog of that action for those znodes.
 * - &action=menu|reconfig|tray opens the context menu, the reconfiguration dialog or the list of jobs.
 * - &x=300 sets the horizontal position of the context menu.
 * - &job=1 opens the dialog of the job at that index.
 */
export function replayWriteInteractions(query: URLSearchParams, view: ViewState, services: Services): void {
  const { dialogs, jobs, znodeActions, znodeSelection } = services;
  const paths = (query.get("on") ?? "/config").split(",");
  const isMultiSelection = paths.length > 1;
  if (isMultiSelection)
    for (const path of paths) znodeSelection.toggle({ path, version: 0, czxid: "0x1", children: 0 });

  const action = query.get("action");
  const targets = paths.map((path) => ({
    path,
    children: path === "/config" ? 5 : 0,
    ephemeral: false,
    unreadable: false,
  }));
  if (action === "menu") znodeActions.openMenu(view, targets, { x: Number(query.get("x") ?? 300), y: 320 }, null);
  else if (action === "reconfig") dialogs.open(new ReconfigDialog());
  else if (action === "tray") jobs.setTrayOpen(true);
  else if (action) znodeActions.run(action as ZnodeActionId, targets, view);

  const job = query.has("job") ? jobs.all[Number(query.get("job"))] : undefined;
  if (job) dialogs.open(new JobDialog(job.id, { isNew: false }));
}
