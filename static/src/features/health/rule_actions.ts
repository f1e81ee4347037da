import { html, nothing } from "lit";
import { reportOutcome } from "../../api/outcomes";
import type { AppComponent } from "../../ui/app_component";
import type { RuleConfig } from "./rule_dialog";

/** Edits the named rule, the one like `template`, or a new one. The topic lacks the settings, so this loads them. */
export async function openRuleDialog(
  { api, dialogs, toasts }: AppComponent["services"],
  name: string | null,
  template?: RuleConfig,
): Promise<void> {
  const [outcome, { RuleDialog }] = await Promise.all([api.request("GET", "/api/alerts"), import("./rule_dialog")]);
  if (!outcome.ok) return reportOutcome(toasts, "Edit rules", outcome);
  const { rules } = outcome.value;
  const isSame = (key: string) => rules[key]?.["kind"] === template?.kind && rules[key]?.["path"] === template?.path;
  dialogs.open(new RuleDialog(outcome.value, name ?? Object.keys(rules).find(isSame) ?? null, template));
}

/** Renders "Alert me…", which starts a new rule from `template`, if the user may change the alerts. */
export function renderAlertButton({ view, services }: AppComponent, template: RuleConfig): unknown {
  if (!view.permissions.has("alerts.change") || view.playback) return nothing;
  const open = () => openRuleDialog(services, null, template);
  return html`<button type="button" class="btn-small" ?disabled=${view.connection.stale} @click=${open}>
    Alert me…
  </button>`;
}
