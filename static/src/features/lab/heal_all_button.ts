import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { HEAL_ALL } from "../overview";
import { NO_TARGET, renderActionButton } from "./action_button";
import { getFaults } from "./faults";

const TOOLTIP = "Heals all links, resumes all paused processes and starts all servers. Exited nodes are not restarted.";

/** Renders the button that ends every fault that was injected in the lab. It is disabled if there is none. */
export function renderHealAllButton(view: ViewState): TemplateResult | typeof nothing {
  if (!view.permissions.has(HEAL_ALL.method)) return nothing;
  return renderActionButton(
    view,
    {
      method: HEAL_ALL.method,
      id: NO_TARGET,
      className: "heal-button",
      tooltip: TOOLTIP,
      disabled: !getFaults(view.lab).length,
    },
    html`${icon(HEAL_ALL.icon)}${HEAL_ALL.label}`,
  );
}
