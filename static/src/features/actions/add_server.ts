// The button that starts a server in the lab and adds it to the ensemble.
import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { isActionRunning, NO_TARGET, renderActionButton } from "./action_button";
import { ADD_SERVER } from "./actions";

export const MAX_SERVERS = 7;

/**
 * Both buttons run the same action, which has no target. A running action is tracked by its method and `id`, so the
 * second button has a made-up `id` to get its own busy state. A "participant" is a voting server.
 */
const BUTTONS = {
  participant: { id: NO_TARGET, label: "Add server" },
  observer: { id: "observer", label: "Add observer" },
};

export function canAddServer(view: ViewState): boolean {
  return Boolean(view.status?.lab) && view.permissions.has(ADD_SERVER.method);
}

export function isAddingServer(view: ViewState): boolean {
  return Object.values(BUTTONS).some(({ id }) => isActionRunning(view, ADD_SERVER.method, id));
}

export function renderAddServerButton(
  view: ViewState,
  role: keyof typeof BUTTONS = "participant",
): TemplateResult | typeof nothing {
  if (!canAddServer(view)) return nothing;
  const { method } = ADD_SERVER;
  const { id, label } = BUTTONS[role];
  const isBusy = isActionRunning(view, method, id);
  const serverCount = Object.keys({ ...view.ensemble?.servers, ...view.ensemble?.processes }).length;
  const isFull = serverCount >= MAX_SERVERS && !isBusy;
  const tooltip = isFull ? `The lab has at most ${MAX_SERVERS} servers` : "";
  return renderActionButton(
    view,
    { method, id, body: { role }, disabled: isFull, tooltip },
    html`${icon(ADD_SERVER.icon)}${isBusy ? "Adding…" : label}`,
  );
}
