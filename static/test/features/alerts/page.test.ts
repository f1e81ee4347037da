import { html } from "lit";
import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { ALERTS } from "../../../gallery/charts_and_alerts";
import { renderAlertBadge } from "../../../src/features/alerts";
import "../../../src/features/alerts/page";
import type { Alert, Alerts } from "../../../src/live/protocol";
import { type Fixture, mount } from "../../support/mount";

const PAGE = html`<zs-alerts-page></zs-alerts-page>`;

/**
 * Four firing alerts: a critical one for a quorum that was lost 48 s ago, two warnings (the second has no current data)
 * and one for information. The webhook is failing, and the most recently resolved alert lasted 61 s.
 */
const FOUR_ALERTS = ALERTS["firing"]!;
/** Five rules, none of which is firing. */
const NO_ALERTS = ALERTS["quiet"]!;

/** Mounts the page, and then adds the badge. The badge does not subscribe to the alerts, so the page must load them. */
async function mountPage(alerts: Alerts | null): Promise<Fixture> {
  const page = await mount(PAGE, { topics: alerts ? { alerts } : {} });
  await page.render(html`${PAGE}${renderAlertBadge(page.view)}`);
  return page;
}

/** Returns a state with one firing alert, which is critical by default. */
const firing = (fields: Partial<Alert>): Alerts => ({
  rules: {},
  firing: { key: { rule: "down", severity: "critical", since: NOW, fired_at: NOW, message: "", ...fields } },
});

describe("AlertsPage", () => {
  it("lists the most severe alerts first, with their start time", async () => {
    const page = await mountPage(FOUR_ALERTS);
    const severities = [...page.root.querySelectorAll(".alerts-row")].map((row) => row.getAttribute("data-severity"));
    expect(severities).toEqual(["critical", "warning", "warning", "info"]);
    const rows = page.texts(".alerts-row");
    expect(rows[0]).toMatch(
      /^The ensemble has no quorum: it needs 2 of 3, has 1\. critical · no-quorum · since \d\d:\d\d:\d\d ?, 48 s ago$/,
    );
    expect(rows[2]).toContain("no current data");
  });

  it("reports a failing webhook", async () => {
    const page = await mountPage(FOUR_ALERTS);
    expect(page.text()).toContain("Webhook delivery is failing: connection refused");
  });

  it("shows how long a resolved alert lasted", async () => {
    const page = await mountPage(FOUR_ALERTS);
    expect(page.text(".alerts-resolved tbody td:nth-child(2)")).toBe("1 min");
  });

  const rulesWithoutData: Alerts = {
    rules: {
      lag: { kind: "lag", severity: "warning", description: "lag", state: "unknown" },
      down: { kind: "server-down", severity: "warning", description: "down" },
    },
  };

  it.each<[string, Alerts | null]>([
    ["No alerts are firing. 5 rules evaluated.", NO_ALERTS],
    ["1 rule evaluated. No data: lag.", rulesWithoutData],
    ["This cluster has no alert rules.", {}],
    ["No data yet.", null],
  ])("shows no badge, and reports %j", async (text, alerts) => {
    const page = await mountPage(alerts);
    expect(page.text()).toContain(text);
    expect(page.texts(".alert-badge")).toEqual([]);
  });

  // If several Zooscope instances monitor a cluster, `sender` says which one sends the notifications.
  it.each<[Alerts, string]>([
    [{ sender: "another" }, "Another Zooscope instance sends the notifications."],
    [{ sender: "unknown" }, "unknown which Zooscope instance sends"],
    [{ sender: "nobody" }, "Notifications are not being sent:"],
    [{ sender: "this", webhook: { state: "ok" } }, "Webhook: the last delivery succeeded."],
    [{ webhook: { state: "unknown" } }, "Webhook: untested"],
  ])("describes the delivery status %j in the first note", async (alerts, text) => {
    const page = await mountPage(alerts);
    expect(page.text(".alerts-note")).toContain(text);
  });

  it("warns about an unreachable standby bridge", async () => {
    // A bridge is a backend process that talks to ZooKeeper.
    const page = await mountPage({});
    expect(page.text()).not.toMatch(/bridge/i);
    await page.setView({ unreachableBridges: ["bridge2:7400"] });
    expect(page.text()).toContain("Bridge down: bridge2:7400.");
  });

  it("downgrades a recovering alert, and omits it from the badge", async () => {
    const page = await mountPage(firing({ recovering: true }));
    expect(page.text(".alerts-row[data-severity=info]")).toContain("recovering");
    expect(page.texts(".alert-badge")).toEqual([]);
  });

  it("escapes rule names and messages", async () => {
    const page = await mountPage(firing({ rule: "<i>r</i>", message: "<img src=x onerror=alert(1)>\u202e" }));
    expect(page.root.querySelector("img, i")).toBeNull();
    expect(page.text()).toContain("<img src=x onerror=alert(1)>\\u202E");
  });
});

it("counts the alerts in a badge that opens the page", async () => {
  const page = await mountPage(FOUR_ALERTS);
  // The count and the label are adjacent elements, with no space between them.
  expect(page.text(".alert-badge[data-severity=critical]")).toBe("4alerts");
  page.find(".alert-badge").click();
  expect(page.commands).toEqual([{ type: "navigate", page: "alerts" }]);
});
