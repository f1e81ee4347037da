import { describe, expect, it } from "vitest";
import type { Finding, Group, Health } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";
import { HEALTHY_CLUSTER, mountOverview, OFFLINE, ONE_PASSED_CHECK } from "./mount_overview";

/** The protocol calls an application a `Group`. */
function createApplication(name: string, fields: Partial<Group>): Group {
  return { name, path: `/${name}`, kind: "election", layout: "", members: [], description: "", ...fields };
}

function viewWith(...applications: Group[]): Partial<ViewState> {
  const groupsByPath = Object.fromEntries(applications.map((group) => [group.path, group]));
  return { groups: { groups: groupsByPath } };
}

/** Returns health results with one finding, which is a problem that a check has found. */
function healthWithQuotaFinding(severity: Finding["severity"]): Health {
  const texts = { title: "Quota", message: "It is `full`.", impact: "", remedy: "", docs: "" };
  const finding: Finding = { id: "quota", check: "quota", severity, subject_kind: "znode", subject: "/a", ...texts };
  return { ...ONE_PASSED_CHECK, findings: { quota: finding } };
}

describe("the status banner", () => {
  it("is healthy only while the checks are current and the page is live", async () => {
    const page = await mountOverview({}, { health: ONE_PASSED_CHECK });
    expect(page.text(".status-banner")).toContain("Healthy No problems found. 1 check passed.");
    await page.setTopic("health", { ...ONE_PASSED_CHECK, current: false });
    expect(page.text(".health-label")).toBe("Unknown");
    await page.setTopic("health", ONE_PASSED_CHECK);
    await page.setView({ connection: OFFLINE });
    expect(page.text()).not.toContain("Healthy");
  });

  it("says that security checks are missing during time travel", async () => {
    const page = await mountOverview({ playback: { playing: false, liveStatus: HEALTHY_CLUSTER.connection } });
    expect(page.text(".status-banner")).toContain("Security checks are not recorded.");
  });

  it("is unknown if an application's status is, but ignores groups that are not a known application", async () => {
    const application = createApplication("orders", { state: "unknown", incomplete: true });
    const page = await mountOverview(viewWith(application), { health: ONE_PASSED_CHECK });
    expect(page.text(".status-banner")).toContain("Unknown The status of 1 application is unknown. 1 check passed.");
    // A group without a kind matches no known ZooKeeper recipe.
    const unrecognizedGroup = createApplication("orders", { state: "unknown", kind: "" });
    await page.setView(viewWith(unrecognizedGroup));
    expect(page.text(".status-banner")).toContain("Healthy No problems found.");
  });
});

// The banner shows the highest severity, the most urgent problem, and a count of the other problems.
describe("the status banner with a finding and two applications that have problems", () => {
  const view = viewWith(
    createApplication("events", { state: "critical", description: "There is no controller." }), // Counts as critical.
    createApplication("orders", { state: "warning" }),
  );

  it("puts a critical finding before the broken application", async () => {
    const page = await mountOverview(view, { health: healthWithQuotaFinding("critical") });
    expect(page.text(".status-banner")).toBe("Critical Quota: It is full. Also: 2 applications View finding");
    expect(page.find(".status-banner .btn-quiet").getAttribute("href")).toBe("/health?finding=quota");
  });

  it("puts the broken application before a finding that is only a warning", async () => {
    const page = await mountOverview(view, { health: healthWithQuotaFinding("warning") });
    expect(page.text(".health-label")).toBe("Critical");
    expect(page.text(".status-banner")).toMatch(/^Critical events: There is no controller.*1 application, 1 finding/);
  });
});
