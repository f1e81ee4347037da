// Lets the URL of a gallery page open the states that a user would reach by clicking. Comments that start with "&"
// describe its query parameters.
import type { ActionMethod } from "../src/api/client";
import { ReconfigDialog } from "../src/features/ensemble";
import { JobDialog } from "../src/features/jobs";
import type { Selection, ViewState, ZnodeActionId } from "../src/live/view";
import type { Services } from "../src/ui/services";

/** The sample znode to act on if the URL names none. */
const DEFAULT_TARGET = { path: "/config", childCount: 5 };

export function replayInteractions(
  query: URLSearchParams,
  dispatch: ViewState["dispatch"],
  toasts: Services["toasts"],
): void {
  // &select=/config, &select=1 and &select=ceres select a znode, a server and a client process, respectively.
  const selectedId = query.get("select");
  if (selectedId) dispatch({ type: "select", selection: parseSelection(selectedId) });
  // &dialog=keys|share opens that dialog.
  const dialogName = query.get("dialog");
  if (dialogName === "keys" || dialogName === "share") dispatch({ type: "open-dialog", name: dialogName });
  // &act=server.kill+1 asks to confirm the method "server.kill" for server 1. In a query string, "+" encodes a space.
  const [method, targetId = ""] = (query.get("act") ?? "").split(" ");
  if (method) dispatch({ type: "run-action", method: method as ActionMethod, id: targetId });
  // &toast shows an error notification.
  if (query.has("toast"))
    toasts.add(
      "problem",
      "Kill server 1: failed.",
      "Without server 1, only 1 of 3 servers would be up, and a quorum needs 2. Reads and writes would fail until a " +
        "server is restarted. Start another server first, or confirm to proceed anyway.",
    );
}

/** Parses a znode's path, a server's ID or the name of a node (a client process). */
function parseSelection(id: string): Selection {
  if (id.startsWith("/")) return { kind: "znode", path: id };
  return /^\d/.test(id) ? { kind: "server", id } : { kind: "node", id };
}

/** Opens the menus and dialogs that need write permissions. The URL must also grant those, with &may. */
export function replayWriteInteractions(query: URLSearchParams, view: ViewState, services: Services): void {
  const { dialogs, jobs, znodeActions, znodeSelection } = services;
  // &on=/a,/b names the znodes to act on. If there are several, they are also selected in the tree.
  const paths = (query.get("on") ?? DEFAULT_TARGET.path).split(",");
  if (paths.length > 1) {
    for (const path of paths)
      znodeSelection.toggle({ path, version: 0, czxid: "0x1", children: 0, ephemeral: false, unreadable: false });
  }
  const targets = paths.map((path) => ({
    path,
    children: path === DEFAULT_TARGET.path ? DEFAULT_TARGET.childCount : 0,
    ephemeral: false,
    unreadable: false,
  }));

  const action = query.get("action");
  if (action === "menu") {
    // &action=menu&x=300 opens the context menu of the znodes at that horizontal position.
    const position = { x: Number(query.get("x") ?? 300), y: 320 };
    const openerButton = null;
    znodeActions.openMenu(view, targets, position, openerButton);
  } else if (action === "reconfig") {
    dialogs.open(new ReconfigDialog());
  } else if (action === "tray") {
    // The tray lists the background jobs.
    jobs.setTrayOpen(true);
  } else if (action) {
    // Any other value, such as &action=create, opens the dialog of that action for the znodes.
    znodeActions.run(action as ZnodeActionId, targets, view);
  }

  // &job=1 opens the dialog of the job at that index.
  const job = query.has("job") ? jobs.all[Number(query.get("job"))] : undefined;
  if (job) dialogs.open(new JobDialog(job.id, { isNew: false }));
}
