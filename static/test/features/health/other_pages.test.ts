// Tests how findings (the problems that health checks report) appear outside the health page.
import { html } from "lit";
import { expect, it } from "vitest";
import { indexFindings } from "../../../gallery/health";
import { getHealthBadge } from "../../../src/features/health";
import type { Finding } from "../../../src/live/protocol";
import { mountWithHealth } from "./support";

const BANNER = html`<zs-critical-banner></zs-critical-banner>`;
const SILENCE = { reason: "The cleanup is scheduled.", author: "ann", expires_at: Number.MAX_SAFE_INTEGER };

function createFinding(fields: Pick<Finding, "id" | "severity"> & Partial<Finding>): Finding {
  const texts = { title: "", message: "", impact: "", remedy: "", docs: "" };
  return { check: "znode-data-size", subject_kind: "znode", subject: "/", since: 0, ...texts, ...fields };
}

function mountWithFindings(template: unknown, findings: Finding[]) {
  return mountWithHealth(template, { health: { findings: indexFindings(...findings) } });
}

it("counts the unsilenced critical findings in the badge", async () => {
  const page = await mountWithFindings(BANNER, [
    createFinding({ id: "a", severity: "critical" }),
    createFinding({ id: "b", severity: "critical", silence: SILENCE }),
    createFinding({ id: "c", severity: "warning" }),
  ]);
  expect(getHealthBadge(page.view)?.description).toBe("1 critical finding");
});

it("links from the banner to the critical finding", async () => {
  const page = await mountWithFindings(BANNER, [
    createFinding({ id: "data", severity: "warning", title: "Znode data size" }),
    createFinding({ id: "session", severity: "critical", title: "Session close size" }),
  ]);
  expect(page.text("[role=alert]")).toBe("Critical: Session close size.");
  page.find("a").click();
  expect(page.commands).toEqual([{ type: "navigate", page: "health" }]);
  expect(page.services.query.getParam("finding")).toBe("session");
});

it("names a finding that can take the ensemble down before one that is further past its limit", async () => {
  const furtherPastLimit = createFinding({
    id: "children",
    severity: "critical",
    check: "child-list-size",
    title: "Child list size",
    measurement: { value: 200, limit: 100, unit: "bytes" },
  });
  const canTakeEnsembleDown = createFinding({
    id: "session",
    severity: "critical",
    check: "session-close-size",
    title: "Session close size",
    measurement: { value: 120, limit: 100, unit: "bytes" },
  });
  const page = await mountWithFindings(BANNER, [furtherPastLimit, canTakeEnsembleDown]);
  expect(page.text("[role=alert]")).toBe("Critical: Session close size.");
});

it("shows no banner for warnings and silenced findings", async () => {
  const page = await mountWithFindings(BANNER, [
    createFinding({ id: "a", severity: "critical", silence: SILENCE }),
    createFinding({ id: "b", severity: "warning" }),
  ]);
  expect(page.text()).toBe("");
  expect(getHealthBadge(page.view)?.description).toBe("1 warning");
});

it("shows no banner for a lost quorum, which the connection banner reports", async () => {
  const quorumLost = createFinding({ id: "a", severity: "critical", check: "quorum-lost" });
  const page = await mountWithFindings(BANNER, [quorumLost]);
  expect(page.text()).toBe("");
  expect(getHealthBadge(page.view)?.description).toBe("1 critical finding");
});

it("lists only the findings about the given znode or session", async () => {
  const aboutConfig = createFinding({
    id: "a",
    severity: "warning",
    subject_kind: "znode",
    subject: "/config",
    title: "Znode data size",
    message: "`/config` holds 901,775 bytes of data.",
  });
  const aboutOtherZnode = createFinding({ id: "b", severity: "warning", subject_kind: "znode", subject: "/kafka" });
  const aboutServer2 = createFinding({ id: "c", severity: "warning", subject_kind: "server", subject: "2" });
  // The second list must stay empty, because it is about session 2, not server 2.
  const lists = html`<zs-subject-findings kind="znode" subject="/config"></zs-subject-findings>
    <zs-subject-findings kind="session" subject="2"></zs-subject-findings>`;
  const page = await mountWithFindings(lists, [aboutConfig, aboutOtherZnode, aboutServer2]);
  // An item consists of the severity, the title, the message and a link.
  expect(page.texts("li")).toEqual(["Warning Znode data size /config holds 901,775 bytes of data. What to do"]);
  expect(page.text("code")).toBe("/config");
});
