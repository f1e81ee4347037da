// A finding is a problem that a check has found. `FINDINGS` supplies the fields that a test does not care about.
import { describe, expect, it } from "vitest";
import { FINDINGS, indexFindings } from "../../../gallery/health";
import { NOW } from "../../../gallery/samples";
import type { Finding } from "../../../src/live/protocol";
import { getSelectedId, mountPage } from "./mount_page";

/** A check that is skipped until the user runs its scan. */
const ON_REQUEST_CHECK = {
  check: "replicas",
  title: "Replica consistency",
  reason: "It runs only on request.",
  scan: "replicas",
} as const;

describe("the actions on the health page", () => {
  it("silences a finding with a reason and a duration", async () => {
    const critical: Finding = { ...FINDINGS.session, severity: "critical" };
    const warning: Finding = { ...FINDINGS.data, severity: "warning" };
    const page = await mountPage({ health: { findings: indexFindings(warning, critical) } });
    await page.click("Silence…");
    expect(page.find<HTMLButtonElement>("[type=submit]").disabled).toBe(true);
    await page.fill("Reason", " Known leak ");
    page.find("[type=submit]").click();
    await page.settle();
    // The most urgent finding is selected by default, and the default duration is one day.
    const body = { finding: critical.id, reason: "Known leak", duration_seconds: 86_400 };
    expect(page.server.requests).toMatchObject([{ pathname: "/api/health/silence", body }]);
    expect(page.services.dialogs.current).toBeNull();
    expect(getSelectedId()).toBe(critical.id);
  });

  it("counts a silenced finding in the headline, and ends its silence", async () => {
    const silence = { reason: "The cleanup is scheduled for Monday.", author: "ann", expires_at: NOW + 3_600_000 };
    const finding: Finding = { ...FINDINGS.silenced, severity: "critical", silence };
    const page = await mountPage({ health: { findings: indexFindings(finding) } });
    expect(page.text("h1")).toBe("1 critical finding");
    expect(page.text(".finding-silence")).toContain("by ann: The cleanup is scheduled for Monday.");
    await page.click("Unsilence");
    const body = { finding: finding.id };
    expect(page.server.requests).toMatchObject([{ pathname: "/api/health/unsilence", body }]);
  });

  it("starts a scan, shows its progress and cancels it", async () => {
    const page = await mountPage({ health: { skipped: [ON_REQUEST_CHECK] } });
    const runButton = page.button("Run now");
    await page.click("Run now");
    const progress = { state: "running", started_at: NOW, znodes_read: 4_200, znodes_expected: 12_000 } as const;
    await page.setTopic("health", { skipped: [ON_REQUEST_CHECK], scans: { replicas: progress } });
    // In the app, a new health report causes a render. Here, the test has to trigger it.
    await page.setView({});
    expect(page.text("zs-scan-control")).toBe("Read 4,200 of 12,000 znodes. Cancel");
    expect(page.button("Cancel"), "the button must be reused, so that it keeps the focus").toBe(runButton);
    await page.click("Cancel");
    expect(page.server.requests).toMatchObject([
      { pathname: "/api/health/scan", body: { scan: "replicas" } },
      { pathname: "/api/health/scan/cancel", body: { scan: "replicas" } },
    ]);
  });

  it("offers no actions to a viewer", async () => {
    const health = { findings: indexFindings(FINDINGS.session), skipped: [ON_REQUEST_CHECK] };
    // Unlike the default user of these tests, a viewer has no permissions.
    const page = await mountPage({ health }, { view: { permissions: new Set() } });
    expect(page.text()).not.toMatch(/Silence…|Run now/);
  });

  it("lists the findings of the security report", async () => {
    const finding: Finding = { ...FINDINGS.acl, title: "World-writable znodes" };
    const page = await mountPage({ health: {}, security: { findings: indexFindings(finding) } });
    expect(page.text()).toContain("World-writable");
  });

  it("says that the security checks are missing for a viewer", async () => {
    // A viewer does not receive the security report that the previous test supplies.
    const health = { findings: indexFindings(FINDINGS.session) };
    const page = await mountPage({ health }, { view: { permissions: new Set() } });
    expect(page.text()).not.toContain("World-writable");
    expect(page.text("header p")).toContain("Security checks are not shown to your role.");
  });
});
