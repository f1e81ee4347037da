import type { ActionMethod } from "../api/actions";
import type { ActionResult } from "../api/endpoints";
import { reportOutcome } from "../api/outcomes";
import { findAction, ADD_NODE, ADD_SERVER, HEAL_ALL, ROLLING_RESTART, dismissNodes } from "../features/overview";
import type { ViewState } from "../live/view";
import type { Services } from "../ui/services";
import { ConfirmDialog } from "./confirm_dialog";
import { type ActionRequest, getConfirmation } from "./confirmation";
import type { PartitionRequest } from "./lab";
import { lab } from "./lab_loader";

/**
 * Runs an action: asks for confirmation, sends the request and reports the outcome.
 *
 * The target is a server, a node (a client process in the demo lab) or a network link. The imported `lab` module is
 * null unless the page shows the demo lab.
 */
export class ActionRunner {
  constructor(
    private readonly services: Services,
    private readonly getView: () => ViewState,
    private readonly onNodesDismissed: (ids: readonly string[]) => void,
  ) {}

  run(request: ActionRequest<ActionMethod>): void {
    const { method, body } = request;
    const view = this.getView();
    const action = findAction(method);
    if (!action || !view.permissions.has(action.permission ?? method)) return;
    const partitionWarning = getPartitionWarning(request, view);
    const losesQuorum = partitionWarning !== "" || pauseLosesQuorum(request, view);
    // Only the start of a rolling restart is confirmed. Requests for its later steps have a body.
    const continuesRestart = method === ROLLING_RESTART.method && body !== undefined;
    const needsConfirmation = losesQuorum || (action.needsConfirmation && !continuesRestart);
    if (needsConfirmation) this.confirm({ ...request, warning: partitionWarning });
    else void this.send(request);
  }

  async dismissNodes(ids: readonly string[]): Promise<void> {
    if (!this.getView().permissions.has("node.dismiss")) return;
    this.onNodesDismissed(await dismissNodes(this.services.api, this.services.toasts, ids));
  }

  private confirm(request: ActionRequest<ActionMethod>): void {
    const send = (force: boolean): void =>
      void this.send(force ? { ...request, body: { ...request.body, force } } : request);
    this.services.dialogs.open(new ConfirmDialog(request, send));
  }

  private async send(request: ActionRequest<ActionMethod>): Promise<void> {
    const { method, id, body } = request;
    const { api, toasts } = this.services;
    const outcome = await api.run(method, id, body);
    if (!outcome) return; // The same action is already running.
    // The backend rejects an action that would lose the quorum, even if the page did not foresee that. The user can
    // then confirm and force the action, unless it was already forced or it removes a server.
    const wasForced = body && "force" in body;
    const canForce = method !== "server.remove" && !wasForced;
    if (outcome.problem?.code === "would-lose-quorum" && canForce)
      return this.confirm({ ...request, warning: outcome.problem.message });
    void reportOutcome(api, toasts, describeAction(method, id), outcome);
    if (outcome.ok) this.handleSuccess(request, outcome.value);
  }

  private handleSuccess({ method, id }: ActionRequest<ActionMethod>, result: ActionResult): void {
    const { toasts } = this.services;
    if (method === ADD_SERVER.method)
      toasts.add("done", `Server ${String(result["id"])} joined.`, `${String(result["message"] ?? "")}.`);
    // Only `ADD_NODE` returns a warning. It does so if it could not start all of the requested nodes.
    if (typeof result["warning"] === "string") toasts.add("problem", "Fewer nodes were started", result["warning"]);
    if (method === HEAL_ALL.method && lab) toasts.add("done", ...lab.describeHealResult(result, this.getView().lab));
    if (method === "node.dismiss") this.onNodesDismissed([id]);
  }
}

/** Returns a warning if the request cuts a link and the resulting partition would leave no quorum. Otherwise, "". */
function getPartitionWarning({ method, body }: ActionRequest<ActionMethod>, view: ViewState): string {
  return method === "link.cut" && lab ? lab.getQuorumWarning(view.lab, body as PartitionRequest) : "";
}

function pauseLosesQuorum(request: ActionRequest<ActionMethod>, view: ViewState): boolean {
  return request.method === "server.pause" && getConfirmation(request, view)?.losesQuorum === true;
}

/** Names an action in notifications: "Kill node-3", "Stop server 2", "Slow server 1 and the other servers". */
export function describeAction(method: string, id: string): string {
  const label = findAction(method)?.label ?? method;
  if (!id || [ADD_NODE, ADD_SERVER, HEAL_ALL].some((action) => action.method === method)) return label;
  // The ID of a link has the form "FROM>TO".
  const [from = "", to = ""] = id.split(">");
  if (method.startsWith("link.") && to && lab)
    return `${label} ${lab.formatEndpoint(from)} and ${lab.formatPeer(from, to)}`;
  return `${label} ${method.startsWith("server.") ? `server ${id}` : id}`;
}
