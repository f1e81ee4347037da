import { html } from "lit";
import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { renderAlertBadge } from "../../../src/features/alerts";
import "../../../src/features/alerts/page";
import type { Alert, Alerts } from "../../../src/live/protocol";
import { type Fixture, mount } from "../../support/mount";

const PAGE = html`<zs-alerts-page></zs-alerts-page>`;

/** Mounts the page, and then adds the badge. The badge does not subscribe to the alerts, so the page must load them. */
async function mountPage(alerts: Alerts | null): Promise<Fixture> {
  const page = await mount(PAGE, { topics: alerts ? { alerts } : {} });
  await page.render(html`${PAGE}${renderAlertBadge(page.view)}`);
  return page;
}

/** Returns a state with these firing alerts, which are critical by default. */
function firing(...alerts: Partial<Alert>[]): Alerts {
  const defaults: Alert = { rule: "down", severity: "critical", since: NOW, fired_at: NOW, message: "" };
  return { rules: {}, firing: Object.fromEntries(alerts.map((fields, index) => [index, { ...defaults, ...fields }])) };
}

describe("AlertsPage", () => {
  it("lists the most severe alerts first", async () => {
    const page = await mountPage(
      firing({ severity: "warning" }, { severity: "info" }, { severity: "critical" }, { severity: "warning" }),
    );
    const severities = [...page.root.querySelectorAll(".alerts-row")].map((row) => row.getAttribute("data-severity"));
    expect(severities).toEqual(["critical", "warning", "warning", "info"]);
  });

  it("shows an alert's message, severity, rule and start time", async () => {
    const message = "The ensemble has no quorum: it needs 2 of 3, has 1.";
    const page = await mountPage(firing({ message, severity: "critical", rule: "no-quorum", since: NOW - 48_000 }));
    expect(page.text(".alerts-row")).toMatch(
      /^The ensemble has no quorum: it needs 2 of 3, has 1\. critical · no-quorum · since \d\d:\d\d:\d\d ?, 48 s ago$/,
    );
  });

  it("marks an alert whose current state is unknown", async () => {
    const page = await mountPage(firing({ unknown: true }));
    expect(page.text(".alerts-row")).toContain("no current data");
  });

  it("reports a failing webhook", async () => {
    const page = await mountPage({
      webhook: { state: "failing", queued: 3, since: NOW, reason: "connection refused" },
    });
    expect(page.text()).toContain("Webhook delivery is failing: connection refused");
  });

  it("shows how long a resolved alert lasted", async () => {
    const firedAt = NOW - 61_000;
    const page = await mountPage({
      resolved: {
        "1": { rule: "down", severity: "critical", message: "", since: firedAt, fired_at: firedAt, ended_at: NOW },
      },
    });
    expect(page.text(".alerts-resolved tbody td:nth-child(2)")).toBe("1 min");
  });

  const rule = { kind: "lag", severity: "warning", description: "" } as const;
  const fiveRules: Alerts = { rules: { a: rule, b: rule, c: rule, d: rule, e: rule } };
  const oneOfTwoRulesWithoutData: Alerts = { rules: { lag: { ...rule, state: "unknown" }, other: rule } };

  it.each<[string, Alerts | null]>([
    ["No alerts are firing. 5 rules evaluated.", fiveRules],
    ["1 rule evaluated. No data: lag.", oneOfTwoRulesWithoutData],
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
  const page = await mountPage(
    firing({ severity: "critical" }, { severity: "warning" }, { severity: "warning" }, { severity: "info" }),
  );
  // The count and the label are adjacent elements, with no space between them.
  expect(page.text(".alert-badge[data-severity=critical]")).toBe("4alerts");
  page.find(".alert-badge").click();
  expect(page.commands).toEqual([{ type: "navigate", page: "alerts" }]);
});
