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
async function openTransfer(operation: "copy" | "move" | "rename", path = "/app"): Promise<OperatorPage> {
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
  // The "Existing znodes" option appears only if the destination may exist.
  await page.fill("To", "/there");
  await waitFor(() => expect(page.text()).toContain("Existing znodes"));
  await page.fill("To", "/new");
  expect(page.text()).not.toContain("Existing znodes");
  expect(page.button("Dry run").disabled).toBe(true);
  await page.fill(CONFIRM_LABEL, "/app");
  page.server.handlers.push((request) =>
    request.method === "POST" ? finishedJob(request, { delete: 1, create: 1 }) : undefined,
  );
  await page.click("Dry run");
  await page.click("Rename");
  const defaultOptions = { existing: "fail", ephemerals: "skip", acl: true, parents: true };
  expect(page.lastWrite?.body).toEqual({
    path: "/app",
    to: "/new",
    confirm: "/app",
    dry_run_id: "dry-run:/app",
    ...defaultOptions,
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
    state: "LIVE" as const,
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
  // The page cannot check a path on another cluster, so it assumes that the destination may exist.
  expect(page.text()).toContain("Existing znodes");
  await page.click("Dry run");
  expect(page.lastWrite?.body).toMatchObject({ path: "/app", to: "/app", cluster: "test", dry_run: true });
});

it("renames within the parent", async () => {
  const page = await openTransfer("rename", "/app/old");
  await page.fill("New name", "a/b");
  expect(page.texts(FIELD_ERROR)).toEqual(["A name cannot contain '/'."]);
  await page.fill("New name", "new");
  await page.fill(CONFIRM_LABEL, "/app/old");
  await page.click("Dry run");
  expect(page.lastWrite).toMatchObject({ pathname: "/api/jobs/move", body: { path: "/app/old", to: "/app/new" } });
});

it.each(["move", "rename"] as const)("warns that a %s leaves skipped ephemeral znodes behind", async (operation) => {
  const page = await openTransfer(operation);
  const warning = "The 3 ephemeral znodes are not moved. Their ancestors, up to /app";
  expect(page.text('[data-tone="unknown"]')).toContain(warning);
  // This option transfers the ephemeral znodes as persistent ones instead of skipping them.
  await page.choose("persistent");
  expect(page.text()).not.toContain(warning);
});

it("does not warn about ephemeral znodes for a copy", async () => {
  expect((await openTransfer("copy")).text()).not.toContain("are not moved");
});

it.each([
  ["no-acl", "inherit"],
  ["wider-acl", "keep"],
  ["exposed", "Expose data"],
])("focuses the choice that a dry run with the status %s needs", async (status, label) => {
  const page = await openTransfer("copy");
  await page.fill("To", "/there");
  page.server.handlers.push((request) =>
    request.method === "POST" ? finishedJob(request, { [status]: 1 }) : undefined,
  );
  await page.click("Dry run");
  await page.click("Choose ACLs…");
  expect(document.activeElement?.closest("label")?.textContent).toContain(label);
});
