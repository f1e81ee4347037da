// Tests the dialog that copies, moves or renames a subtree.
import { expect, it } from "vitest";
import { type RequestHandler, finishedJob, OPERATOR } from "../../../gallery/fake_api";
import { TransferDialog } from "../../../src/features/jobs";
import { OperatorPage, subtreeCount } from "./support";
import { waitFor } from "../../support/clock";

const CONFIRM_LABEL = "To confirm, type the source path";
const FIELD_ERROR = '.field-message[data-invalid="true"]';

/**
 * Opens the dialog on a tree that contains /app and /there. The handler `subtreeCount` reports that the source has
 * three ephemeral znodes.
 */
async function openTransfer(operation: "copy" | "move", path = "/app"): Promise<OperatorPage> {
  const page = await OperatorPage.create(subtreeCount);
  page.fakeTree.add("/app");
  page.fakeTree.add("/there");
  await page.open(new TransferDialog(operation, path));
  return page;
}

it("rejects an invalid destination", async () => {
  const page = await openTransfer("move");
  for (const [destination, error] of [
    ["/app", "same as the source"],
    ["/app/x", "inside the source"],
    ["/zookeeper/x", "do not have permission"], // /zookeeper is protected, even from an operator.
    ["app", "must start with '/'"],
  ] as const) {
    await page.fill("To", destination);
    expect(page.text(FIELD_ERROR)).toContain(error);
  }
});

it("describes the destination, and requires confirmation for a move", async () => {
  const page = await openTransfer("move");
  await page.fill("To", "/none/x");
  await waitFor(() => expect(page.text()).toContain("/none does not exist"));
  await page.fill("To", "/new");
  page.server.handlers.push((request) =>
    request.method === "POST" ? finishedJob(request, { delete: 2, create: 2 }) : undefined,
  );
  await page.click("Dry run");
  expect(page.button("Rename").disabled).toBe(true);
  await page.fill(CONFIRM_LABEL, "/app");
  await page.click("Rename");
  expect(page.lastWrite?.body).toEqual({
    path: "/app",
    to: "/new",
    confirm: "/app",
    dry_run_id: "dry-run:/app",
    parents: true,
  });
});

it("offers only permitted clusters as targets, and allows a copy to the same path on another cluster", async () => {
  const grantCopyTarget: RequestHandler = (request) =>
    request.pathname === "/api/me" ? { ...OPERATOR, copy_targets: ["test"] } : undefined;
  const page = await OperatorPage.create(grantCopyTarget, subtreeCount);
  const clusters = ["prod", "test", "private"].map((name) => ({
    name,
    title: name.toUpperCase(),
    label: "",
    health: "healthy" as const,
    isCurrent: name === "prod",
  }));
  await page.setView({ clusters });
  await page.open(new TransferDialog("copy", "/app"));
  expect(page.texts("option")).toEqual(["PROD (this cluster)", "TEST"]);
  // The destination is initially the source path, which is invalid within the same cluster.
  expect(page.button("Dry run").disabled).toBe(true);
  const select = page.find<HTMLSelectElement>("select");
  select.value = "test";
  select.dispatchEvent(new Event("change"));
  await page.settle();
  await page.click("Dry run");
  expect(page.lastWrite?.body).toMatchObject({ path: "/app", to: "/app", cluster: "test", dry_run: true });
});

it("renames within the parent", async () => {
  const page = await openTransfer("move", "/app/old");
  const { value, selectionStart, selectionEnd } = page.find<HTMLInputElement>("#field-to");
  expect(value.slice(selectionStart!, selectionEnd!)).toBe("old");
  await page.fill("To", "/app/new");
  await page.click("Dry run");
  expect(page.lastWrite).toMatchObject({ pathname: "/api/jobs/move", body: { path: "/app/old", to: "/app/new" } });
});
