// Tests the behavior that the dialogs for starting a job (export, import, diff, copy, move and rename) have in common.
// The request handler `subtreeCount` answers a dialog's request for the size of its subtree.
import { expect, it } from "vitest";
import { DiffDialog, ExportDialog, TransferDialog } from "../../../src/features/jobs";
import { ImportDialog } from "../../../src/features/jobs/import_dialog";
import { OperatorPage, respond, subtreeCount } from "./support";

it.each([
  ["export", () => new ExportDialog(["/app"])],
  ["copy", () => new TransferDialog("copy", "/app")],
])("the %s dialog warns about hidden ACL digests", async (_, createDialog) => {
  // `truncated` means that the server checked only the first 2,000 znodes.
  const page = await OperatorPage.create(subtreeCount, respond("/api/subtree/acls", { hidden: 3, truncated: true }));
  await page.open(createDialog());
  expect(page.text()).toContain("ACLs of at least 3");
});

it.each([
  ["To", () => new TransferDialog("copy", "/app")],
  ["Other path", () => new DiffDialog("/app")],
])("asks before closing only after %s has been edited", async (label, createDialog) => {
  const page = await OperatorPage.create(subtreeCount);
  await page.open(createDialog());
  await page.click("Cancel");
  expect(page.services.dialogs.current).toBeNull();
  await page.open(createDialog());
  await page.fill(label, "/elsewhere");
  await page.click("Cancel");
  expect(page.text()).toContain("Close without saving?");
});

it("renders a hostile path as text in every job form", async () => {
  const path = "/h/<img src=x onerror=alert(1)>\u202e'\"><script>alert(1)</script>{{7*7}}";
  const page = await OperatorPage.create(subtreeCount);
  const transfers = (["copy", "move"] as const).map((operation) => new TransferDialog(operation, path));
  for (const dialog of [new ExportDialog([path]), new ImportDialog(path), new DiffDialog(path), ...transfers]) {
    await page.open(dialog);
    expect(page.text()).toContain("<img src=x onerror=alert(1)>");
    expect(page.text()).not.toContain("\u202e");
    expect(page.texts("img, script")).toEqual([]);
  }
});

it("says that an export hides Zooscope's own digest", async () => {
  const acls = { hidden: 0, withheld: 1, truncated: false };
  const page = await OperatorPage.create(subtreeCount, respond("/api/subtree/acls", acls));
  await page.open(new ExportDialog(["/app"]));
  expect(page.text()).toContain("own password digest");
});
