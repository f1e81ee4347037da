import { html } from "lit";
import { expect, it } from "vitest";
import "../../../src/features/history";
import { OperatorPage, respond } from "../jobs/support";
import { change, PATH } from "./history_fixture";

it("names the author in the deletion notice", async () => {
  const page = await OperatorPage.create(respond("/api/history", [change(9, { kind: "deleted", author: "anna" })]));
  // Any `recording` object indicates that the history is enabled.
  await page.setView({ recording: {} as NonNullable<typeof page.view.recording> });
  await page.render(html`<zs-deletion-notice .path=${PATH} .deletedAtMs=${1}></zs-deletion-notice>`);
  expect(page.text(".znode-deleted")).toMatch(/^Deleted .* by anna\. Showing its last value\. Restore…$/);
});
