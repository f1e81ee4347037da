// Alerts: the Alerts page, and the badge in the header.
import { html, nothing, type TemplateResult } from "lit-html";
import { isAsked } from "../class/question";
import type { View } from "../lib/view";
import { ago, duration, plural, timeOfDay, visible } from "../lib/format";
import type { Alert, AlertRule, Alerts, Delivery, PastAlert } from "../protocol";
import { ALERTS, firingIn, wrongNow } from "../lib/alerts";
import { icon } from "../lib/icons";
import { momentLink } from "../lib/moment";
import type { FullView } from "../znode/dialog";
import { rulesButton } from "./rules";
import "./alerts.css";

/** Of the past ones, how many are shown at first. */
const SHOWN = 5;

const STATES: Record<NonNullable<AlertRule["state"]>, string> = { quiet: "ok", pending: "condition met, waiting before it alerts", firing: "firing", unknown: "not known" };

const SENDERS: Record<NonNullable<Alerts["sender"]>, TemplateResult | typeof nothing> = {
  "": nothing,
  this: nothing,
  another: html`<p class="alerts-note">Another Zooscope sends the alerts.</p>`,
  nobody: html`<p class="alerts-note" data-tone="problem">${icon("i-warn")}<span><b>No alerts are sent:</b> no Zooscope could take part in the election. The log of its bridge says why.</span></p>`,
  unknown: html`<p class="alerts-note">It is not known at the moment which Zooscope sends the alerts.</p>`,
};

const HEAD = html`<h1 class="ens-headline">Alerts</h1>`;

/** In the bar on top, while something is wrong; it leads to the page that says what. */
export function alertBadge(view: View): TemplateResult | typeof nothing {
  const firing = wrongNow(view);
  const first = firing[0];
  // That the ensemble can lose no more servers may be the answer.
  if (!first || isAsked(view)) return nothing;
  const words = `${firing.map((alert) => `${visible(alert.words)} Since ${timeOfDay(alert.since)}.`).join("\n")}`;
  return html`<button class="alert-badge" data-severity=${first.severity} title=${words} @click=${() => view.send({ want: "go", to: "alerts" })}>
    ${icon("i-warn")}<b>${firing.length}</b><span>${firing.length === 1 ? "alert" : "alerts"}</span>
  </button>`;
}

export function alertsPage(view: FullView): TemplateResult {
  // An alert could reveal the answer to an open classroom question.
  return html`<div class="ens-page">${isAsked(view) ? html`${HEAD}<p class="alerts-quiet">Alerts are hidden while a classroom question is open.</p>` : alertsSection(view, rulesButton(view))}</div>`;
}

/** `change`: the button that opens the rules. */
export function alertsSection(view: View, change: unknown = nothing): TemplateResult {
  const alerts = view.store.value<Alerts>(ALERTS);
  if (!alerts) return html`<section class="alerts" aria-label="Alerts">${HEAD}<p class="alerts-quiet">No data yet.</p></section>`;
  const firing = firingIn(alerts);
  const rules = Object.entries(alerts.rules ?? {});
  const past = Object.entries(alerts.past ?? {}).sort(([a], [b]) => Number(b) - Number(a)).map(([, one]) => one);
  return html`<section class="alerts" aria-label="Alerts">
    ${HEAD}
    ${firing.length
      ? html`<ul class="alerts-list">${firing.map((alert) => row(view, alert))}</ul>`
      : html`<p class="alerts-quiet">${quiet(rules)}</p>`}
    ${SENDERS[alerts.sender ?? ""]}
    ${view.away.length
      ? html`<p class="alerts-note" data-tone="problem">${icon("i-warn")}<span><b>No bridge answers at ${view.away.join(", ")}.</b> If the last one ends too, Zooscope sees nothing of this cluster, and sends no alerts.</span></p>`
      : nothing}
    ${alerts.delivery ? delivery(view, alerts.delivery, "the webhook") : nothing}
    ${alerts.notices ? delivery(view, alerts.notices, "Apprise") : nothing}
    ${past.length ? history(view, past) : nothing}
    ${rules.length
      ? html`<details class="alerts-rules" open><summary>${plural(rules.length, "rule")}</summary>
          <dl>${rules.map(([name, rule]) => html`<div data-state=${rule.state ?? "quiet"}><dt>${visible(name)} <small>${rule.severity}</small></dt><dd>${visible(rule.words)}: <b>${STATES[rule.state ?? "quiet"]}</b></dd></div>`)}</dl>
        </details>`
      : nothing}
    ${change}
  </section>`;
}

function quiet(rules: [string, AlertRule][]): string {
  if (!rules.length) return "No alert rules apply to this cluster.";
  const unknown = rules.filter(([, rule]) => rule.state === "unknown").map(([name]) => visible(name));
  const pending = rules.filter(([, rule]) => rule.state === "pending").map(([name]) => visible(name));
  const said = [`No alerts. ${plural(rules.length - unknown.length, "rule")} checked.`];
  if (pending.length) said.push(`${pending.join(", ")}: condition met, waiting before it alerts.`);
  if (unknown.length) said.push(`${unknown.join(", ")}: cannot be checked at the moment.`);
  return unknown.length === rules.length ? "The rules cannot be checked at the moment." : said.join(" ");
}

function row(view: View, alert: Alert): TemplateResult {
  return html`<li class="alerts-row" data-severity=${alert.over ? "info" : alert.severity}>
    ${icon(alert.over || alert.severity === "info" ? "i-info" : "i-warn")}
    <div>
      <p class="alerts-words">${visible(alert.words)}</p>
      <p class="alerts-when">
        <b>${alert.severity}</b> · ${visible(alert.rule)} · since ${momentLink(view, alert.since)}, ${ago(view.now - alert.since)}${alert.unknown ? html` · <b>current state not known</b>` : alert.over ? html` · <b>over; ends soon if it stays so</b>` : nothing}
      </p>
    </div>
  </li>`;
}

function history(view: View, past: PastAlert[]): TemplateResult {
  const line = (one: PastAlert) => html`<li>
    <span class="alerts-time">${momentLink(view, one.since)}</span>
    <span>${visible(one.words)} <small>${one.severity}, lasted ${duration(one.ended - one.since)}</small></span>
  </li>`;
  const old = view.now - (past[0]?.ended ?? 0);
  return html`<details class="alerts-past" ?open=${old < 600_000}>
    <summary>${plural(past.length, "alert")} ended; the last one ${ago(old)}</summary>
    <ul>${past.slice(0, SHOWN).map(line)}</ul>
    ${past.length > SHOWN ? html`<details><summary>${past.length - SHOWN} older</summary><ul>${past.slice(SHOWN).map(line)}</ul></details>` : nothing}
  </details>`;
}

function delivery(view: View, told: Delivery, to: string): TemplateResult {
  const lost = told.lost ? ` ${plural(told.lost, "message")} could not be delivered.` : "";
  if (told.state === "unknown" && !told.waiting)
    return html`<p class="alerts-note">Alerts go to ${to}. None was sent since Zooscope started, so it is not known whether this works.${lost}</p>`;
  if (told.state !== "failing")
    return html`<p class="alerts-note">${told.waiting ? `${plural(told.waiting, "message")} being sent to ${to}.` : `Alerts are sent to ${to}.`}${lost}</p>`;
  return html`<p class="alerts-note" data-tone="problem">
    ${icon("i-warn")}<span><b>${to.replace("the", "The")} does not accept alerts:</b> ${visible(told.words ?? "")}${told.since ? html`, since ${timeOfDay(told.since)}, ${ago(view.now - told.since)}` : nothing}. ${plural(told.waiting ?? 0, "message")} ${told.waiting === 1 ? "is" : "are"} waiting. Zooscope tries again.${lost}</span>
  </p>`;
}
