// In `page.fakeTree`, `add` sets up a znode silently, whereas `create`, `write` and `remove` are live
// changes that the dialog is notified of. `page.writes` lists the requests other than GET.
import { describe, expect, it, vi } from "vitest";
import { mountAsOperator, OK } from "./fixture";
import { advanceClock } from "../../support/clock";

describe("DeleteDialog", () => {
  const acceptDelete = ({ method }: { method: string }) => (method === "DELETE" ? OK : undefined);

  it("warns about a concurrent change and sends the displayed version", async () => {
    const page = await mountAsOperator(acceptDelete);
    page.fakeTree.add("/app", {}, "one");
    await page.runAction("delete", "/app");
    expect(page.text()).toContain("with 3 B of data, version 0");
    page.fakeTree.write("/app", "two");
    await page.settle();
    expect(page.text('[data-tone="unknown"]')).toContain("changed from version 0 to version 1");
    await page.click("Delete version 1");
    expect(page.server.requests.at(-1)?.query.get("version")).toBe("1");
    expect(page.dialog).toBeNull();
  });

  it("requires confirmation if the znode was re-created with the same version", async () => {
    const page = await mountAsOperator(acceptDelete);
    page.fakeTree.add("/app", {}, "one");
    await page.runAction("delete", "/app");
    page.fakeTree.remove("/app");
    page.fakeTree.create("/app", {}, "other data");
    await page.settle();
    expect(page.text('[data-tone="unknown"]')).toContain("This znode was deleted and re-created");
    expect(page.button("Delete").disabled).toBe(true);
    // Submitting with Enter, which bypasses the disabled button, must not delete it either.
    page.submitNow();
    await page.settle();
    expect(page.writes).toEqual([]);
    await page.click("Continue with the new znode");
    expect(page.text()).toContain("with 10 B of data, version 0");
    await page.click("Delete");
    expect(page.writes).toEqual(["DELETE /api/znodes"]);
  });

  it("does not delete a version that has not been rendered yet", async () => {
    const page = await mountAsOperator(acceptDelete);
    page.fakeTree.add("/app", {}, "one");
    await page.runAction("delete", "/app");
    // Hold back animation frames, so that the store has version 1 while the dialog still shows version 0.
    const pendingFrames: FrameRequestCallback[] = [];
    const frames = vi
      .spyOn(globalThis, "requestAnimationFrame")
      .mockImplementation((callback) => pendingFrames.push(callback));
    page.fakeTree.write("/app", "two");
    await advanceClock(20);
    page.submitNow();
    frames.mockRestore();
    for (const callback of pendingFrames) callback(0);
    await page.settle();
    expect(page.writes).toEqual([]);
    await page.click("Delete version 1");
    expect(page.writes).toEqual(["DELETE /api/znodes"]);
  });

  it("offers recursive deletion for a znode with children", async () => {
    const page = await mountAsOperator(acceptDelete, ({ pathname }) =>
      pathname === "/api/subtree" ? { exists: true, znodes: 2, bytes: 10, sessions: {} } : undefined,
    );
    page.fakeTree.add("/app");
    page.fakeTree.add("/app/x");
    await page.runAction("delete", "/app");
    expect(page.text()).toContain("It has 1 child");
    expect(page.find<HTMLButtonElement>("[type=submit]").disabled).toBe(true);
    await page.click("Delete recursively");
    await page.settle();
    expect(page.dialog?.kind).toBe("delete-recursively");
    expect(page.writes).toEqual([]);
  });

  it("names the owner of an ephemeral znode", async () => {
    const page = await mountAsOperator(acceptDelete);
    page.fakeTree.add("/e", { kind: "ephemeral", owner_name: "node-5", is_leader: true });
    await page.runAction("delete", "/e");
    expect(page.text()).toContain("It is owned by node-5, the leader.");
  });

  it("reports that the znode no longer exists", async () => {
    const page = await mountAsOperator(acceptDelete);
    page.fakeTree.add("/app");
    await page.runAction("delete", "/app");
    page.fakeTree.remove("/app");
    await page.settle();
    expect(page.text()).toContain("/app no longer exists.");
  });
});
