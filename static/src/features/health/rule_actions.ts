import { html, nothing } from "lit";
import { reportOutcome } from "../../api/outcomes";
import type { AppComponent } from "../../ui/app_component";
import type { RuleConfig } from "./rule_dialog";

/** Edits the named rule, an editable one like `template`, or a new one. The topic lacks the settings. */
export async function openRuleDialog(
  { api, dialogs, toasts }: AppComponent["services"],
  name: string | null,
  template?: RuleConfig,
  subject?: string,
): Promise<void> {
  const [outcome, { RuleDialog }] = await Promise.all([api.request("GET", "/api/alerts"), import("./rule_dialog")]);
  if (!outcome.ok) return reportOutcome(toasts, "Edit rules", outcome);
  const { rules, versions } = outcome.value;
  const isSame = (key: string) => rules[key]?.["kind"] === template?.kind && rules[key]?.["path"] === template?.path;
  dialogs.open(new RuleDialog(outcome.value, name ?? Object.keys(versions).find(isSame) ?? null, template, subject));
}

/** Returns the rule that pages when a service has no enabled instance, but only once for a crash loop. */
export function suggestServiceRule(path: string): RuleConfig {
  return { kind: "members", path, below: 1, severity: "critical", for: 15, clear_for: 120 };
}

/** Renders "Alert me…", which starts a new rule from `template`. `subject` replaces the znode in its name. */
export function renderAlertButton(
  { view, services }: AppComponent,
  template: RuleConfig,
  { subject, className = "btn-small" }: { subject?: string | undefined; className?: string },
): unknown {
  if (!view.permissions.has("alerts.change") || view.playback) return nothing;
  const open = () => openRuleDialog(services, null, template, subject);
  return html`<button type="button" class=${className} ?disabled=${view.connection.stale} @click=${open}>
    Alert me…
  </button>`;
}
