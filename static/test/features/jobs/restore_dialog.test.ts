import { expect, it } from "vitest";
import type { RequestHandler } from "../../../gallery/fake_api";
import { RestoreDialog } from "../../../src/features/jobs";
import { OperatorPage, respond } from "./support";

const NOT_RECORDED_MESSAGE = "This deletion is not in the history.";

/** Opens the dialog without a change ID, so that it looks up the latest deletion in the history. */
async function openRestoreDialog(historyHandler: RequestHandler): Promise<OperatorPage> {
  const page = await OperatorPage.create(historyHandler);
  page.fakeTree.add("/parent");
  await page.open(new RestoreDialog("/parent/deleted"));
  await page.settle();
  return page;
}

it("reports that the deletion is not recorded if the history is empty", async () => {
  const page = await openRestoreDialog(respond("/api/history", []));
  expect(page.text()).toContain(NOT_RECORDED_MESSAGE);
});

it("shows the error if the history request fails", async () => {
  const error = { code: "failed", message: "The database is unavailable.", hint: "" };
  const page = await openRestoreDialog(({ pathname }) =>
    pathname === "/api/history" ? [500, { problem: error }] : undefined,
  );
  expect(page.text()).toContain(error.message);
  expect(page.text()).not.toContain(NOT_RECORDED_MESSAGE);
});
