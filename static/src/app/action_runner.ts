import type { ActionMethod, ActionResult } from "../api/client";
import { reportOutcome } from "../api/outcomes";
import { ADD_NODE, ADD_SERVER, dismissNodes, findAction, HEAL_ALL, ROLLING_RESTART } from "../features/actions";
import type { ViewState } from "../live/view";
import type { Services } from "../ui/services";
import { type ActionRequest, ConfirmDialog, getConfirmation } from "./confirm_dialog";
import type { PartitionRequest } from "./lab";
import { lab } from "./lab_loader";

/**
 * Runs an action: asks for confirmation, sends the request and reports the outcome.
 *
 * The target is a server, a node or a network link. The imported `lab` module is null unless the page shows the demo
 * lab.
 */
export class ActionRunner {
  constructor(
    private readonly services: Services,
    private readonly getView: () => ViewState,
    private readonly onNodesDismissed: (ids: readonly string[]) => void,
  ) {}

  run(request: ActionRequest<ActionMethod>): void {
    const { method } = request;
    const view = this.getView();
    const action = findAction(method);
    if (!action) return;
    const requiredPermission = action.permission ?? method;
    if (!view.permissions.has(requiredPermission)) return;
    const partitionWarning = getPartitionWarning(request, view);
    // Cutting a link or pausing a server is confirmed only if the ensemble would lose its quorum.
    const losesQuorum = partitionWarning !== "" || pauseLosesQuorum(request, view);
    // The request that starts a rolling restart has no body. The others control it, for example by canceling it.
    const controlsRunningRestart = request.method === ROLLING_RESTART.method && request.body !== undefined;
    const alwaysConfirms = action.needsConfirmation && !controlsRunningRestart;
    if (losesQuorum || alwaysConfirms) this.confirm({ ...request, warning: partitionWarning });
    else void this.send(request);
  }

  /** Removes dead nodes from the diagram. */
  async dismissNodes(ids: readonly string[]): Promise<void> {
    if (!this.getView().permissions.has("node.dismiss")) return;
    this.onNodesDismissed(await dismissNodes(this.services.api, this.services.toasts, ids));
  }

  private confirm(request: ActionRequest<ActionMethod>): void {
    const onConfirm = (acceptsQuorumLoss: boolean): void => {
      if (acceptsQuorumLoss) void this.send({ ...request, body: { ...request.body, force: true } });
      else void this.send(request);
    };
    this.services.dialogs.open(new ConfirmDialog(request, onConfirm));
  }

  private async send(request: ActionRequest<ActionMethod>): Promise<void> {
    const { method, id, body } = request;
    const { api, toasts } = this.services;
    const outcome = await api.run(method, id, body);
    if (!outcome) return; // The same action is already running.
    // The backend can detect a loss of the quorum that the page did not foresee. Let the user force the action.
    if (outcome.error?.code === "would-lose-quorum" && canForce(request))
      return this.confirm({ ...request, warning: outcome.error.message });
    reportOutcome(toasts, describeAction(method, id), outcome);
    if (outcome.ok) this.handleSuccess(request, outcome.value);
  }

  private handleSuccess({ method, id }: ActionRequest<ActionMethod>, result: ActionResult): void {
    const { toasts } = this.services;
    if (method === ADD_SERVER.method)
      toasts.add("done", `Server ${String(result["id"])} joined.`, `${String(result["message"] ?? "")}.`);
    // A new node joins the lab's own groups, so it would be invisible in the diagram of another program.
    const { group, dispatch } = this.getView();
    if (method === ADD_NODE.method && group && !group.startsWith("/lab/")) dispatch({ type: "open-group", path: "" });
    // Only "Add node" returns a warning. It does so if it could not start all of the requested nodes.
    if (typeof result["warning"] === "string") toasts.add("problem", "Fewer nodes were started", result["warning"]);
    if (method === HEAL_ALL.method && lab) toasts.add("done", ...lab.describeHealResult(result, this.getView().lab));
    if (method === "scenario.run") this.getView().dispatch({ type: "navigate", page: "overview" });
    if (method === "node.dismiss") this.onNodesDismissed([id]);
  }
}

/** Whether a request that was rejected to protect the quorum can be sent again with `force`. */
function canForce({ method, body }: ActionRequest<ActionMethod>): boolean {
  // ZooKeeper itself rejects a new configuration that has no quorum, so a removal cannot be forced.
  if (method === "server.remove") return false;
  const wasForced = body && "force" in body;
  return !wasForced;
}

/** Returns a warning if the request cuts a link and the resulting partition would leave no quorum. Otherwise, "". */
function getPartitionWarning({ method, body }: ActionRequest<ActionMethod>, view: ViewState): string {
  return method === "link.cut" && lab ? lab.getQuorumWarning(view.lab, body as PartitionRequest) : "";
}

/** Whether the request pauses a server that the quorum needs. */
function pauseLosesQuorum(request: ActionRequest<ActionMethod>, view: ViewState): boolean {
  return request.method === "server.pause" && getConfirmation(request, view)?.losesQuorum === true;
}

/** Names an action in notifications: "Kill ceres", "Stop server 2", "Slow server 1 and the other servers". */
export function describeAction(method: string, id: string): string {
  // All scenarios share one label, so that starting one dismisses the failure of another.
  if (method === "scenario.run") return "Start the scenario";
  const label = findAction(method)?.label ?? method;
  if (!id || [ADD_NODE, ADD_SERVER, HEAL_ALL].some((action) => action.method === method)) return label;
  // The ID of a link has the form "FROM>TO". The `lab` module is null unless the page shows the demo lab.
  const [from = "", to = ""] = id.split(">");
  if (method.startsWith("link.") && to && lab)
    return `${label} ${lab.formatEndpoint(from)} and ${lab.formatPeer(from, to)}`;
  return `${label} ${method.startsWith("server.") ? `server ${id}` : id}`;
}
