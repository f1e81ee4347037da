import { expect, it } from "vitest";
import { FilteredDeleteDialog } from "../../../src/features/znodes/filtered_delete_dialog";
import { createJob, OperatorPage, respond } from "../jobs/support";

/** Opens the dialog. Its dry run finds 5 znodes. The history could restore the data of 4 of them, but no ACLs. */
async function openDialog(): Promise<OperatorPage> {
  const job = createJob({
    kind: "subtree.delete-filtered",
    parameters: { pattern: "", dry_run: true },
    report: {
      counts: { delete: 5 },
      differences: [],
      truncated: false,
      restorable: { data: 4, acls: 0, unchecked: 0 },
    },
  });
  const page = await OperatorPage.create(respond("/api/jobs/delete-filtered", { job }));
  await page.open(new FilteredDeleteDialog("/app"));
  return page;
}

async function enterAge(page: OperatorPage, text: string): Promise<void> {
  const input = page.find<HTMLInputElement>("#field-older-than");
  input.value = text;
  input.dispatchEvent(new Event("input"));
  await page.settle();
}

it("allows a dry run only once an age with a unit has been entered", async () => {
  const page = await openDialog();
  expect(page.button("Dry run").disabled).toBe(true);
  await enterAge(page, "7");
  expect(page.button("Dry run").disabled).toBe(true);
  await enterAge(page, "7d");
  await page.click("Dry run");
  expect(page.lastWrite?.body).toMatchObject({
    older_than_seconds: 7 * 86_400,
    include_ephemerals: false,
    dry_run: true,
  });
});

it("warns about what the history cannot restore before asking for the path", async () => {
  const page = await openDialog();
  await enterAge(page, "1h");
  await page.click("Dry run");
  expect(page.text()).toContain("The history cannot restore the data of 1 znode or the ACLs of 5 znodes.");
  // The button stays disabled until the user confirms by typing the path.
  expect(page.button("Delete 5 znodes").disabled).toBe(true);
});

it("refuses 1M as ambiguous, and spells out the age in the review", async () => {
  const page = await openDialog();
  await enterAge(page, "1M");
  expect(page.text()).toContain("minutes or months");
  expect(page.button("Dry run").disabled).toBe(true);
  await enterAge(page, "1m");
  await page.click("Dry run");
  expect(page.text()).toContain("older than 1 minute:");
});
