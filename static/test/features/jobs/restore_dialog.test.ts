import { expect, it } from "vitest";
import type { Report } from "../../../src/api/endpoints";
import { RestoreDialog } from "../../../src/features/jobs";
import { fromInputValue } from "../../../src/format/time_zone";
import { waitFor } from "../../support/clock";
import { createJob, OperatorPage } from "./support";

const RESTORE_POINT = { before: "9-0", at: 1_700_000_000_000 };

async function openRestoreDialog(fields: Partial<Report>) {
  const requests: unknown[] = [];
  const report = { counts: { create: 1 }, differences: [], truncated: false, restore_point: RESTORE_POINT, ...fields };
  const page = await OperatorPage.create(({ pathname, body }) =>
    pathname === "/api/jobs/restore" ? { job: createJob({ id: `job-${requests.push(body)}`, report }) } : undefined,
  );
  page.fakeTree.add("/parent");
  await page.open(new RestoreDialog("/parent/deleted"));
  await waitFor(() => expect(page.text()).toContain("This restores the state of"));
  return { page, requests, canSubmit: () => !page.find<HTMLButtonElement>('[type="submit"]').disabled };
}

it("names a gap, and offers the moment before a missed write", async () => {
  const { page, requests } = await openRestoreDialog({
    restore_point: { ...RESTORE_POINT, gaps: [[1, 2]] },
    before_missed_write: "7-0",
  });
  expect(page.text()).toContain("changed unseen in the gap");
  await page.click("Go back to before that write");
  expect(requests.at(-1)).toMatchObject({ before: "7-0", dry_run: true });
});

it("does not restore while an entered time has not been previewed", async () => {
  const { page, requests, canSubmit } = await openRestoreDialog({});
  await page.fill("Time", "2023-01-02T03:04:05");
  expect(canSubmit()).toBe(false);
  await page.click("Preview this time");
  expect(requests.at(-1)).toMatchObject({ at: fromInputValue("2023-01-02T03:04:05") });
  await waitFor(() => expect(canSubmit()).toBe(true));
});

it("needs a choice about ACLs of uncertain time", async () => {
  const { page, requests, canSubmit } = await openRestoreDialog({ uncertain_acls: ["/a had the ACL ip:10.0.0.1:r."] });
  expect(page.text()).toContain("ip:10.0.0.1:r");
  expect(canSubmit()).toBe(false);
  page.find<HTMLInputElement>('[name="uncertain-acls"][value="apply"]').click();
  await waitFor(() => expect(requests.at(-1)).toMatchObject({ uncertain_acls: "apply" }));
  await waitFor(() => expect(canSubmit()).toBe(true));
});
