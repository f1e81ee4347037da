// Decides which actions need confirmation, and asks for it.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import type { ActionBody, ActionMethod } from "../api/client";
import {
  findAction,
  forecastQuorum,
  getConfirmationParagraphs,
  RECONNECTION,
  RESET_LAB,
  ROLLING_RESTART,
} from "../features/actions";
import type { PartitionRequest } from "../features/lab";
import { escapeInvisible } from "../format/names";
import type { ViewState } from "../live/view";
import { Dialog } from "../ui/dialog";
import { form, formButtons, messageDialog } from "../ui/form";
import { icon } from "../ui/icons";
import { lab } from "./lab_loader";

/** An action on a server, a node, a network link or the classroom. */
export interface ActionRequest<Method = ActionMethod | "classroom.end"> {
  method: Method;
  /** The ID of the target, or "" if the action has none. */
  id: string;
  body?: ActionBody | undefined;
  /** Explains why the action would lose the quorum. If set, it replaces the usual explanation. */
  warning?: string;
}

interface Confirmation {
  title: string;
  paragraphs: string[];
  buttonLabel: string;
  losesQuorum: boolean;
}

/** Returns the texts of the dialog that asks the user to confirm an action, or null if its target no longer exists. */
export function getConfirmation(request: ActionRequest, view: ViewState): Confirmation | null {
  const { method, body, warning = "" } = request;
  if (method === "classroom.end")
    return buildConfirmation("End the class", [
      "This closes the sessions of all phones, and ends any question and presentation. No phone can join until you allow joining again.",
    ]);
  if (method === RESET_LAB.method)
    return buildConfirmation(RESET_LAB.label, [
      "This ends any scenario, fault and workload, restores the initial number of servers, repairs /lab, and replaces " +
        "the lab’s nodes with new ones.",
      "Sign-in links, phones, the history and the znodes of your own programs stay.",
    ]);
  const action = findAction(method);
  if (!action) return null;
  if (method === ROLLING_RESTART.method) return getRollingRestartConfirmation(warning, view);
  // `lab` is the lazily loaded module of the demo lab, the only place where a network link can be cut.
  if (method === "link.cut" && lab) {
    return lab.getPartitionConfirmation(body as PartitionRequest, warning);
  }
  return getServerConfirmation(action.label, request, view);
}

function getServerConfirmation(
  verb: string,
  { method, id, warning }: ActionRequest,
  { ensemble }: ViewState,
): Confirmation | null {
  const server = ensemble?.servers[id];
  // `processes` lists the lab's server processes that are not members of the ensemble.
  const isNonMemberProcess = !server && Boolean(ensemble?.processes?.[id]);
  if (method === "server.remove" && isNonMemberProcess)
    return buildConfirmation(`Remove server ${id}`, [
      "It is not a member of the ensemble. Its process is stopped and its files are deleted.",
    ]);
  if (!server || !ensemble) return null;
  const label = `${verb} server ${id}`;
  if (warning) return buildConfirmation(label, [warning], { losesQuorum: true });
  // The forecast is for an outage. It does not apply to a removal, which changes the size of the ensemble.
  const losesQuorum = method !== "server.remove" && forecastQuorum(server, ensemble, method).lost;
  return buildConfirmation(label, getConfirmationParagraphs(method, server, ensemble), { losesQuorum });
}

function getRollingRestartConfirmation(warning: string, view: ViewState): Confirmation {
  const title = "Start a rolling restart?";
  if (warning) return { title, paragraphs: [warning], buttonLabel: "Start anyway", losesQuorum: true };
  const isDemoLab = Boolean(view.status?.lab);
  const paragraphs = [
    "Servers restart one at a time, the leader last. Each restart waits until the previous server has rejoined.",
    "When the leader restarts, reads and writes fail until a new leader is elected.",
    isDemoLab ? RECONNECTION : "Zooscope does not restart the servers. It shows which one you can restart next.",
  ];
  return { title, paragraphs, buttonLabel: "Start", losesQuorum: false };
}

/** `label` names the action, as in "Kill server 1". It becomes both the title and the button's text. */
function buildConfirmation(label: string, paragraphs: string[], { losesQuorum = false } = {}): Confirmation {
  return { title: `${label}?`, paragraphs, buttonLabel: losesQuorum ? `${label} anyway` : label, losesQuorum };
}

/** Asks the user to confirm an action. While the dialog is open, its text is updated as the cluster's state changes. */
@customElement("zs-confirm-dialog")
export class ConfirmDialog extends Dialog {
  readonly kind = "confirm";

  /**
   * Whether the dialog has warned about the quorum ever since it opened. A warning that appears later may not have been
   * read, so it does not force the action. The backend then rejects the action, and the user is asked again.
   */
  private hasAlwaysWarned = true;

  constructor(
    readonly request: ActionRequest,
    /** `force` is true if the user has accepted losing the quorum. */
    private readonly onConfirm: (force: boolean) => void,
  ) {
    super();
  }

  protected override render(): TemplateResult {
    const confirmation = getConfirmation(this.request, this.view);
    if (!confirmation)
      return messageDialog("Not found", html`<p>${escapeInvisible(this.request.id)} no longer exists.</p>`, this.close);
    const { title, paragraphs, buttonLabel, losesQuorum } = confirmation;
    this.hasAlwaysWarned &&= losesQuorum;
    const explanation = paragraphs.map((text, index) => {
      // If the action would break the quorum, the first paragraph is the warning about that.
      const isWarning = losesQuorum && index === 0;
      return html`<p class=${isWarning ? "dialog-warning" : ""}>
        ${isWarning ? icon("i-warn") : nothing}<span>${text}</span>
      </p>`;
    });
    const buttons = formButtons({
      label: escapeInvisible(buttonLabel),
      destructive: true,
      focus: "cancel",
      onCancel: this.close,
    });
    return form(
      html`<h2 id="dialog-title">${escapeInvisible(title)}</h2>
        ${explanation}${buttons}`,
      () => {
        this.close();
        this.onConfirm(this.hasAlwaysWarned);
      },
    );
  }
}
