// A finding is a problem that a check has found. `FINDINGS` supplies the fields that a test does not care about.
import { describe, expect, it } from "vitest";
import { FINDINGS, indexFindings } from "../../../gallery/health";
import { NOW } from "../../../gallery/samples";
import type { Finding } from "../../../src/live/protocol";
import { mount } from "../../support/mount";
import { mountPage, PAGE } from "./mount_page";

const MIB = 2 ** 20;
const DAY_MS = 86_400_000;

const passedCheck = (title: string) => ({ check: title, title });
const skippedCheck = (title: string) => ({ check: title, title, reason: "Not configured." });

describe("HealthPage with health and security findings", () => {
  const overLimit: Finding = {
    ...FINDINGS.session,
    title: "Session close size",
    severity: "critical",
    subject: "0x1000a3f2c40017",
    subject_name: "rpc-gateway-4",
    measurement: { value: 1.18 * MIB, unit: "bytes", limit: MIB, limit_source: "assumed" },
  };
  const nearingLimit: Finding = {
    ...FINDINGS.data,
    title: "Znode data size",
    severity: "warning",
    subject: "/config",
    measurement: { value: 0.86 * MIB, unit: "bytes", limit: MIB, limit_source: "configured" },
    limit_reached_at: NOW + 9.5 * DAY_MS,
  };
  const withDeadline: Finding = {
    ...FINDINGS.certificate,
    title: "Certificate expiry",
    severity: "warning",
    subject_kind: "server",
    subject: "2",
    limit_reached_at: NOW + 12.5 * DAY_MS,
  };
  const insecure: Finding = { ...FINDINGS.acl, title: "World-writable znodes", severity: "warning", subject: "/kafka" };
  const silenced: Finding = {
    ...FINDINGS.silenced,
    title: "Child list size",
    severity: "critical",
    subject: "/providers",
    measurement: { value: 2.14 * MIB, unit: "bytes", limit: MIB, limit_source: "assumed" },
    silence: { reason: "Cleanup is planned.", author: "ann", expires_at: NOW + DAY_MS },
  };
  const findings = indexFindings(silenced, withDeadline, nearingLimit, overLimit);
  const security = { findings: indexFindings(insecure) };

  it("lists them by urgency, with the silenced ones last", async () => {
    const page = await mountPage({ health: { findings }, security });
    // The columns are the severity, the check, its subject, the share of the limit, and the time left, rounded down.
    expect(page.texts(".finding-row")).toEqual([
      "Critical Session close size 0x1000a3f2c40017 rpc-gateway-4 118% exceeded",
      // The time at which a growing measurement reaches its limit is an estimate, hence "about".
      "Warning Znode data size /config 86% about 9 days",
      // Without a measurement, the time is an exact deadline.
      "Warning Certificate expiry server 2 12 days",
      "Warning World-writable znodes /kafka",
      "Critical Child list size silenced /providers 214% exceeded",
    ]);
  });

  it("counts them by severity in the heading, including the silenced ones", async () => {
    const page = await mountPage({ health: { findings }, security });
    expect(page.text("h1")).toBe("2 critical findings and 3 warnings");
  });

  it("counts the checks by result", async () => {
    const passed = ["Sequence counter", "Tree depth", "Number of voters"].map(passedCheck);
    const skipped = ["Snapshot purging", "Replica consistency"].map(skippedCheck);
    // Each of the five findings comes from a different check.
    const page = await mountPage({ health: { findings, passed, skipped }, security });
    expect(page.text("header p")).toBe("10 checks: 5 with findings, 3 passed and 2 skipped. 1 finding is silenced.");
  });
});

describe("HealthPage", () => {
  it("lists recent incidents with their possible causes", async () => {
    const cause = { at: NOW - 2_000, check: "slow-fsync", message: "Slow fsync on server 2." };
    const page = await mountPage({
      health: {
        incidents: [
          { kind: "sessions-expired", at: NOW - 1_000, message: "14 sessions expired.", possible_causes: [cause] },
        ],
      },
    });
    expect(page.text("[aria-label='Recent incidents']")).toMatch(/14 sessions expired.*Possible causes.*fsync/);
  });

  it("counts a skipped check with findings once, and gives checks with the same reason one row", async () => {
    // Two checks were skipped. The session check also has a finding, so it counts as incomplete rather than skipped.
    const skipped = [FINDINGS.session, FINDINGS.data].map(({ check, title }) => ({ check, title, reason: "Stale." }));
    const page = await mountPage({ health: { findings: indexFindings(FINDINGS.session), skipped } });
    expect(page.text("header p")).toContain("2 checks: 1 with findings (1 incomplete), 0 passed and 1 skipped.");
    expect(page.texts("[aria-label='Skipped or incomplete'] dd")).toEqual(["Stale."]);
  });

  it("reports unknown health before any results arrive", async () => {
    const page = await mount(PAGE);
    expect(page.text("h1")).toBe("Health unknown");
  });

  it("reports unknown health if every check was skipped", async () => {
    const page = await mountPage({ health: { skipped: [skippedCheck("Snapshot purging")] } });
    expect(page.text("h1")).toBe("Health unknown");
  });

  it("reports unknown health if the results are out of date", async () => {
    const page = await mountPage({ health: { passed: [passedCheck("Tree depth")], current: false } });
    expect(page.text("h1")).toBe("Health unknown");
  });

  it("stops presenting passed checks as current when the quorum is lost", async () => {
    const page = await mountPage({
      health: { passed: ["Sequence counter", "Tree depth", "Number of voters"].map(passedCheck) },
      security: { passed: [passedCheck("Known vulnerabilities")] },
    });
    expect(page.text("h1")).toBe("No findings");
    await page.setView({ connection: { state: "NO QUORUM", since: NOW, reason: "", stale: false } });
    expect(page.text("h1")).toBe("Health unknown");
    // The section's title is followed by the number of passed checks: three health checks and one security check.
    expect(page.text("summary")).toBe("Passed when last checked 4");
  });
});
