// A finding is a problem that a check has found. `FINDINGS` supplies the fields that a test does not care about.
import { describe, expect, it } from "vitest";
import { FINDINGS, indexFindings } from "../../../gallery/health";
import { NOW } from "../../../gallery/samples";
import type { Finding } from "../../../src/live/protocol";
import { getSelectedId, mountPage } from "./mount_page";

const MIB = 2 ** 20;
const DAY_MS = 86_400_000;

describe("the details of a finding on the health page", () => {
  it("explains the most urgent finding by default", async () => {
    const critical: Finding = {
      ...FINDINGS.session,
      title: "Session close size",
      severity: "critical",
      measurement: { value: 2.36 * MIB, unit: "bytes", limit: 2 * MIB, limit_source: "assumed" },
      docs: "/health/reference#session-close-size",
      snippet: "-Dzookeeper.closeSessionTxn.enabled=false",
    };
    const warning: Finding = { ...FINDINGS.data, severity: "warning" };
    const page = await mountPage({ health: { findings: indexFindings(warning, critical) } });
    expect(page.text(".finding-value")).toBe("2.4 MiB limit 2 MiB (the default, assumed)");
    expect(page.text(".finding-snippet code")).toBe(critical.snippet);
    expect(page.find("footer .health-link").getAttribute("href")).toBe("/health/reference#session-close-size");
    // The fake backend reports that every measurement has grown tenfold in the last hour.
    expect(page.text("figcaption")).toBe("Trend over the last 1 h (MiB)");
    expect(page.find(".trend-canvas").getAttribute("aria-label")).toBe("Trend: from 242 KiB to 2.4 MiB in 1 h.");
  });

  it("explains the selected finding, and links to its znode", async () => {
    const finding: Finding = {
      ...FINDINGS.data,
      title: "Znode data size",
      subject: "/config",
      limit_reached_at: NOW + 9.2 * DAY_MS,
    };
    const page = await mountPage({ health: { findings: indexFindings(FINDINGS.session, finding) } });
    await page.click("Znode data size");
    expect(getSelectedId()).toBe(finding.id);
    expect(page.text(".finding-details")).toContain("Estimate: reaches the limit in about 9 days");
    await page.click("Open znode");
    expect(page.commands).toEqual([
      { type: "navigate", page: "znodes" },
      { type: "select", selection: { kind: "znode", path: "/config" } },
    ]);
  });

  it("expands the selected row on a narrow page", async () => {
    const finding: Finding = {
      ...FINDINGS.certificate,
      title: "Certificate expiry",
      remedy: "Renew the certificate in `ssl.keyStore.location`.",
    };
    const page = await mountPage(
      { health: { findings: indexFindings(FINDINGS.session, finding) } },
      { view: { width: 390 } },
    );
    expect(page.texts(".finding-details")).toEqual([]);
    await page.click("Certificate expiry");
    expect(page.text("[data-selected=true] + .finding-details-row")).toContain(
      "Renew the certificate in ssl.keyStore.location",
    );
    await page.click("Certificate expiry");
    expect(getSelectedId()).toBeNull();
  });

  it("does not substitute another finding for a linked one that is no longer reported", async () => {
    const page = await mountPage(
      { health: { findings: indexFindings(FINDINGS.session) } },
      { url: "/health?finding=quota%3A%2Fa" },
    );
    expect(page.text()).toContain("The selected finding is not currently reported.");
    expect(page.texts(".finding-details")).toEqual([]);
  });
});
