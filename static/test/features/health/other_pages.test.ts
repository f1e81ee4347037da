// Tests how findings (the problems that health checks report) appear outside the health page.
//
// `HEALTH_SAMPLES.failing` has these entries of `FINDINGS`, plus a warning about the ACLs of /kafka:
// - session: critical, "Session close size". It can take the ensemble down.
// - silenced: critical, "Child list size". An operator has silenced it.
// - data: a warning that /config holds 901,775 bytes of data.
// - certificate: a warning about server 2.
import { html } from "lit";
import { expect, it } from "vitest";
import { FINDINGS, HEALTH_SAMPLES, indexFindings } from "../../../gallery/health";
import { getHealthBadge } from "../../../src/features/health";
import type { Finding } from "../../../src/live/protocol";
import { mountWithHealth } from "./support";

const BANNER = html`<zs-critical-banner></zs-critical-banner>`;

const withFindings = (...findings: Finding[]) => ({ health: { findings: indexFindings(...findings) } });

it("counts the unsilenced critical findings in the badge", async () => {
  const page = await mountWithHealth(BANNER, HEALTH_SAMPLES.failing);
  expect(getHealthBadge(page.view)?.description).toBe("1 critical finding");
});

it("links from the banner to the critical finding", async () => {
  const page = await mountWithHealth(BANNER, HEALTH_SAMPLES.failing);
  expect(page.text("[role=alert]")).toBe("Critical: Session close size.");
  page.find("a").click();
  expect(page.commands).toEqual([{ type: "navigate", page: "health" }]);
  expect(page.services.query.getParam("finding")).toBe(FINDINGS.session.id);
});

it("names a finding that can take the ensemble down before one that is further past its limit", async () => {
  // Without its silence, this critical finding is at 214% of its limit. The session finding is at 118%.
  const { silence: _, ...childList } = FINDINGS.silenced;
  const page = await mountWithHealth(BANNER, withFindings(childList, FINDINGS.session));
  expect(page.text("[role=alert]")).toBe("Critical: Session close size.");
});

it("shows no banner for warnings and silenced findings", async () => {
  const page = await mountWithHealth(BANNER, withFindings(FINDINGS.silenced, FINDINGS.data));
  expect(page.text()).toBe("");
  expect(getHealthBadge(page.view)?.description).toBe("1 warning");
});

it("shows no banner for a lost quorum, which the connection banner reports", async () => {
  const finding: Finding = { ...FINDINGS.certificate, check: "quorum-lost", severity: "critical" };
  const page = await mountWithHealth(BANNER, withFindings(finding));
  expect(page.text()).toBe("");
  expect(getHealthBadge(page.view)?.description).toBe("1 critical finding");
});

it("lists only the findings about the given znode or session", async () => {
  // The second list must stay empty: the certificate finding is about server 2, not session 2.
  const lists = html`<zs-subject-findings kind="znode" subject="/config"></zs-subject-findings>
    <zs-subject-findings kind="session" subject="2"></zs-subject-findings>`;
  const page = await mountWithHealth(lists, HEALTH_SAMPLES.failing);
  expect(page.texts("li")).toEqual(["Warning Znode data size /config holds 901,775 bytes of data. What to do"]);
  expect(page.text("code")).toBe("/config");
});
