import { html } from "lit";
import { describe, expect, it } from "vitest";
import { FINDINGS, HEALTH_SAMPLES, type HealthSample, indexFindings } from "../../../gallery/health";
import { NOW } from "../../../gallery/samples";
import "../../../src/features/health/page";
import { type Fixture, mount, type MountOptions } from "../../support/mount";
import { mountWithHealth } from "./support";

const PAGE = html`<zs-health-page></zs-health-page>`;

// A finding is a problem that a check has found. Each sample has a `health` report and a `security` report.
//
// In `healthy`, 3 health checks and 1 security check have passed. Two checks were skipped, one of them because it needs
// the "replicas" scan, which runs only on request. In `scanning`, that scan has read 4,200 of 12,000 znodes.
//
// `failing` has the same 3 passed and 2 skipped health checks, an incident in which 14 sessions expired after a slow
// fsync, and all of `FINDINGS`:
// - session: critical, "Session close size", at 2.36 MiB of an assumed 2 MiB. It has grown tenfold in an hour.
// - data: a warning, "Znode data size", for /config. It is at 86% of its limit, and will reach it in 9.5 days.
// - certificate: a warning that the certificate of server 2 expires in 12 days.
// - acl: a security warning, "World-writable znodes", for /kafka.
// - silenced: critical, "Child list size", at 214% of its limit. The user ann has silenced it until a cleanup.
const { failing, healthy, scanning } = HEALTH_SAMPLES;

async function mountPage(sample: HealthSample, options: MountOptions = {}): Promise<Fixture> {
  const page = await mountWithHealth(PAGE, sample, { url: "/health", ...options });
  // Accept every request.
  page.server.handlers.push(() => ({}));
  return page;
}

const getSelectedId = () => new URLSearchParams(location.search).get("finding");

describe("HealthPage", () => {
  it("lists the health and security findings by urgency, with the silenced ones last", async () => {
    const page = await mountPage(failing);
    expect(page.text("h1")).toBe("2 critical findings and 3 warnings");
    expect(page.text("header p")).toBe("10 checks: 5 with findings, 3 passed and 2 skipped. 1 finding is silenced.");
    // The columns are the severity, the check, its subject, the share of the limit, and the time until the limit.
    expect(page.texts(".finding-row")).toEqual([
      "Critical Session close size 0x1000a3f2c40017 rpc-gateway-4 118% exceeded",
      "Warning Znode data size /config 86% about 9 days",
      "Warning Certificate expiry server 2 12 days",
      "Warning World-writable znodes /kafka",
      "Critical Child list size silenced /dubbo/com.shop.Cart/providers 214% exceeded",
    ]);
    expect(page.text("[aria-label='Recent incidents']")).toMatch(/14 sessions expired.*Possible causes.*fsync/);
  });

  it("counts a skipped check with findings once, and gives checks with the same reason one row", async () => {
    // Two checks were skipped. The session check also has a finding, so it counts as incomplete rather than skipped.
    const skipped = [FINDINGS.session, FINDINGS.data].map(({ check, title }) => ({ check, title, reason: "Stale." }));
    const page = await mountPage({ health: { findings: indexFindings(FINDINGS.session), skipped } });
    expect(page.text("header p")).toContain("2 checks: 1 with findings (1 incomplete), 0 passed and 1 skipped.");
    expect(page.texts("[aria-label='Skipped or incomplete'] dd")).toEqual(["Stale."]);
  });

  it("explains the most urgent finding by default", async () => {
    const page = await mountPage(failing);
    expect(page.text(".finding-value")).toBe("2.4 MiB limit 2 MiB (the default, assumed)");
    expect(page.text(".finding-snippet code")).toBe(FINDINGS.session.snippet);
    expect(page.find("footer .health-link").getAttribute("href")).toBe("/health/reference#session-close-size");
    expect(page.text("figcaption")).toBe("Trend over the last 1 h (MiB)");
    expect(page.find(".trend-canvas").getAttribute("aria-label")).toBe("Trend: from 242 KiB to 2.4 MiB in 1 h.");
  });

  it("explains the selected finding, and links to its znode", async () => {
    const page = await mountPage(failing);
    await page.click("Znode data size");
    expect(getSelectedId()).toBe(FINDINGS.data.id);
    expect(page.text(".finding-details")).toContain("Estimate: reaches the limit in about 9 days");
    await page.click("Open znode");
    expect(page.commands).toEqual([
      { type: "navigate", page: "znodes" },
      { type: "select", selection: { kind: "znode", path: "/config" } },
    ]);
  });

  it("expands the selected row on a narrow page", async () => {
    const page = await mountPage(failing, { view: { width: 390 } });
    expect(page.texts(".finding-details")).toEqual([]);
    await page.click("Certificate expiry");
    expect(page.text("[data-selected=true] + .finding-details-row")).toContain(
      "Renew the certificate in ssl.keyStore.location",
    );
    await page.click("Certificate expiry");
    expect(getSelectedId()).toBeNull();
  });

  it("does not substitute another finding for a linked one that is no longer reported", async () => {
    const page = await mountPage(failing, { url: "/health?finding=quota%3A%2Fa" });
    expect(page.text()).toContain("The selected finding is not currently reported.");
    expect(page.texts(".finding-details")).toEqual([]);
  });

  it("reports unknown health before any results arrive", async () => {
    const page = await mount(PAGE);
    expect(page.text("h1")).toBe("Health unknown");
  });

  it("reports unknown health if every check was skipped", async () => {
    const page = await mountPage({ health: { skipped: healthy.health.skipped! } });
    expect(page.text("h1")).toBe("Health unknown");
  });

  it("reports unknown health if the results are out of date", async () => {
    const page = await mountPage({ health: { ...healthy.health, current: false } });
    expect(page.text("h1")).toBe("Health unknown");
  });

  it("stops presenting passed checks as current when the quorum is lost", async () => {
    const page = await mountPage(healthy);
    expect(page.text("h1")).toBe("No findings");
    await page.setView({ connection: { state: "NO QUORUM", since: NOW, reason: "", stale: false } });
    expect(page.text("h1")).toBe("Health unknown");
    // The heading is followed by the number of passed checks: 3 health checks and 1 security check.
    expect(page.text("summary")).toBe("Passed when last checked 4");
  });

  it("silences a finding with a reason and a duration", async () => {
    const page = await mountPage(failing);
    await page.click("Silence…");
    expect(page.find<HTMLButtonElement>("[type=submit]").disabled).toBe(true);
    await page.fill("Reason", " Known leak ");
    page.find("[type=submit]").click();
    await page.settle();
    // The most urgent finding is selected by default, and the default duration is one day.
    const body = { finding: FINDINGS.session.id, reason: "Known leak", duration_seconds: 86_400 };
    expect(page.server.requests).toMatchObject([{ pathname: "/api/health/silence", body }]);
    expect(page.services.dialogs.current).toBeNull();
    expect(getSelectedId()).toBe(FINDINGS.session.id);
  });

  it("counts a silenced finding in the headline, and ends its silence", async () => {
    const page = await mountPage({ health: { findings: indexFindings(FINDINGS.silenced) } });
    expect(page.text("h1")).toBe("1 critical finding");
    expect(page.text(".finding-silence")).toContain("by ann: The cleanup is scheduled for Monday.");
    await page.click("Unsilence");
    const body = { finding: FINDINGS.silenced.id };
    expect(page.server.requests).toMatchObject([{ pathname: "/api/health/unsilence", body }]);
  });

  it("starts a scan, shows its progress and cancels it", async () => {
    const page = await mountPage(healthy);
    const button = page.button("Run now");
    await page.click("Run now");
    await page.setTopic("health", scanning.health);
    // In the app, a new health report causes a render. Here, the test has to trigger it.
    await page.setView({});
    expect(page.text("zs-scan-control")).toBe("Read 4,200 of 12,000 znodes. Cancel");
    expect(page.button("Cancel"), "the button must be reused, so that it keeps the focus").toBe(button);
    await page.click("Cancel");
    expect(page.server.requests).toMatchObject([
      { pathname: "/api/health/scan", body: { scan: "replicas" } },
      { pathname: "/api/health/scan/cancel", body: { scan: "replicas" } },
    ]);
  });

  it("offers no actions to a viewer, and says that the security checks are missing", async () => {
    const page = await mountPage({ health: failing.health }, { view: { permissions: new Set() } });
    expect(page.text()).not.toMatch(/Silence…|Run now|World-writable/);
    expect(page.text("header p")).toContain("Security checks are not shown to your role.");
  });
});
