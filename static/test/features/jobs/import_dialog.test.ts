import { expect, it } from "vitest";
import type { Report } from "../../../src/api/endpoints";
import { ImportDialog } from "../../../src/features/jobs/import_dialog";
import { createJob, OperatorPage, respond } from "./support";
import { waitFor } from "../../support/clock";

/**
 * Opens the dialog for an import under /app. Every request for an import returns a finished dry run with `report`.
 */
async function openImport(report: Partial<Report> = {}): Promise<OperatorPage> {
  const job = createJob({
    kind: "subtree.import",
    parameters: { dry_run: true },
    report: { counts: {}, differences: [], truncated: false, ...report },
  });
  const page = await OperatorPage.create(respond("/api/jobs/import", { job }));
  page.fakeTree.add("/app");
  await page.open(new ImportDialog("/app"));
  return page;
}

async function selectFile(page: OperatorPage, text = "{}\n"): Promise<void> {
  const input = page.find('input[type="file"]');
  Object.defineProperty(input, "files", { value: [new File([text], "export.ndjson")], configurable: true });
  input.dispatchEvent(new Event("change", { bubbles: true }));
  await page.settle();
}

it("starts with a dry run, and keeps the file after going back", async () => {
  const page = await openImport({ counts: { create: 3, overwrite: 1 } });
  expect(page.button("Dry run").disabled).toBe(true);
  await selectFile(page);
  await page.click("Dry run");
  expect(page.lastWrite?.query.toString()).toBe("path=%2Fapp&parents=true&dry_run=true");
  await page.click("Back");
  expect(page.text()).toContain("export.ndjson");
  await page.click("Dry run");
  await page.click("Overwrite 1, create 3");
  expect(page.lastWrite?.query.get("dry_run_id")).toBe("job-1");
});

it("lists the parents whose sequence counter is reset", async () => {
  const report = {
    counts: { create: 4 },
    // Three parents are affected, but the report lists only one. Its highest sequence number is 49.
    counter_resets: [{ path: "/app/q", next: 3, highest: 49, breaks_order: true }],
    counter_reset_count: 3,
  };
  const page = await openImport(report);
  await selectFile(page);
  await page.click("Dry run");
  expect(page.text()).toContain("/app/q: continues at 3 instead of 50, which breaks ordering.");
  expect(page.text()).toContain("And 2 more.");
});

it("suggests a destination from the file and offers the original path", async () => {
  const page = await openImport();
  const destination = () => page.find<HTMLInputElement>("#field-to").value;
  await selectFile(page, '{"zooscope":"export","path":"/app/jobs","cluster":"prod","at":"2026-11-26T10:00:00Z"}\n');
  expect(destination()).toBe("/app/jobs");
  expect(page.text()).toContain("Exported from prod, ");
  // The suggestion is the dialog's path, /app, plus the name of the exported znode, wherever that znode came from.
  await selectFile(page, '{"zooscope":"export","path":"/other/jobs"}\n');
  expect(destination()).toBe("/app/jobs");
  await page.click("Use the original path");
  expect(destination()).toBe("/other/jobs");
  await waitFor(() => expect(page.text()).toContain("/other does not exist"));
});

it.each([
  ['{"zooscope":"export","path":"/prod/app"}', "/prod/app becomes /app"],
  ['{"zooscope":"export","path":"/prod/jobs"}', "/prod/jobs becomes /app/jobs"],
  ['{"zooscope":"export","path":"/"}', "/ becomes /app"],
  ['[{"h":{"path":"/prod/app"}}]', "/prod/app becomes /app"],
  ["/prod=key=value", "/prod/key becomes /app/prod/key"],
])("says where the first znode of %s lands", async (text, expected) => {
  const page = await openImport();
  await selectFile(page, text);
  expect(page.texts(".note")).toEqual([expected]);
});

it("stays open if the file picker is canceled", async () => {
  const page = await openImport();
  page.find('input[type="file"]').dispatchEvent(new Event("cancel", { bubbles: true }));
  expect(page.services.dialogs.current).not.toBeNull();
});
