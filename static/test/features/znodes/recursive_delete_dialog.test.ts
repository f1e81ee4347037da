import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { RequestHandler } from "../../../gallery/fake_api";
import { mountAsOperator, problem, subtreeCount, target } from "./fixture";
import { waitFor } from "../../support/clock";

describe("RecursiveDeleteDialog", () => {
  const job = {
    id: "j1",
    kind: "subtree.delete",
    path: "/app",
    user: "ann",
    state: "running",
    done: 0,
    total: 431,
    message: "",
    problem: null,
    parameters: {},
    report: null,
    canceling: false,
  };

  it("shows the count and owners, requires the path and enforces the limit", async () => {
    const page = await mountAsOperator(subtreeCount, ({ pathname }) =>
      pathname === "/api/jobs/delete" ? [202, { job }] : undefined,
    );
    const session = Object.values(page.view.diagram?.nodes ?? {}).find((node) => node.session)?.session ?? "";
    page.server.handlers.unshift(({ pathname }) =>
      pathname === "/api/subtree"
        ? { ...subtreeCount({ pathname }), sessions: { [session]: 2, "0xbeef": 1 } }
        : undefined,
    );
    await page.runAction("clear", target("/app", { children: 9 }));
    expect(page.text()).toMatch(/431 znodes with 66.8 KiB of data\. 3 are ephemeral, owned by these sessions:/);
    expect(page.text()).toMatch(/these sessions: node-\d 2 znodes ?session 0xbeef 1 znode/);
    expect(page.button("Delete 431 znodes").disabled).toBe(true);
    await page.type("To confirm, type the path", "/ap");
    expect(page.fieldErrors).toEqual([]);
    await page.type("To confirm, type the path", "/apple");
    expect(page.fieldErrors).toEqual(["The path does not match."]);
    await page.type("To confirm, type the path", "/app");
    await page.type("Maximum znodes to delete", "400");
    expect(page.text()).toContain("The subtree exceeds this limit: it has 431 znodes.");
    await page.click("Delete 431 znodes");
    expect(page.writes).toEqual([]);
    await page.type("Maximum znodes to delete", "");
    await page.click("Delete 431 znodes");
    expect(page.server.requests.find(({ method }) => method === "POST")?.body).toEqual({
      path: "/app",
      confirm: "/app",
      znodes: 431,
      max_znodes: 475, // The count plus 10%, rounded up.
    });
    expect(page.dialog?.kind).toBe("job");
  });

  it("accepts Enter before the next render", async () => {
    const page = await mountAsOperator(subtreeCount, ({ pathname }) =>
      pathname === "/api/jobs/delete" ? [202, { job }] : undefined,
    );
    await page.runAction("clear", target("/app", { children: 9 }));
    const field = page.control("To confirm, type the path");
    field.value = "/app";
    field.dispatchEvent(new Event("input", { bubbles: true }));
    expect(page.button("Delete 431 znodes").disabled).toBe(true);
    field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true, cancelable: true }));
    await page.settle();
    expect(page.dialog?.kind).toBe("job");
  });

  it("refreshes the count until the user starts to confirm", async () => {
    let znodes = 431;
    const page = await mountAsOperator(({ pathname }) =>
      pathname === "/api/subtree" ? { ...subtreeCount({ pathname }), znodes } : undefined,
    );
    await page.runAction("clear", target("/app", { children: 9 }));
    znodes = 900;
    await page.settle(2_200);
    expect(page.text()).toContain("900 znodes");
    await page.type("To confirm, type the path", "/app");
    znodes = 1_000;
    await page.settle(2_200);
    expect(page.button("Delete 900 znodes").disabled).toBe(false);
    page.services.dialogs.close();
    page.server.requests.length = 0;
    await page.settle(2_200);
    expect(page.server.requests).toEqual([]);
  });

  it("shows the server's error and keeps the input", async () => {
    const page = await mountAsOperator(subtreeCount, ({ method }) =>
      method === "POST" ? [409, problem("too-many", "There are 900 now.")] : undefined,
    );
    await page.runAction("clear", target("/app", { children: 9 }));
    await page.type("To confirm, type the path", "/app");
    await page.click("Delete 431 znodes");
    expect(page.text('[role="alert"]')).toContain("There are 900 now.");
    expect(page.control("To confirm, type the path").value).toBe("/app");
  });
});

describe("backup before deletion", () => {
  const serveExport: RequestHandler = ({ pathname }) =>
    pathname === "/api/export" ? { end: true, znodes: 9, omitted_count: 1 } : undefined;

  // happy-dom would navigate to the download, and other test files share the document.
  beforeEach(() => void vi.spyOn(HTMLAnchorElement.prototype, "click").mockImplementation(() => {}));
  afterEach(() => void vi.restoreAllMocks());

  it("saves the export and summarizes it", async () => {
    const page = await mountAsOperator(subtreeCount, serveExport);
    await page.runAction("clear", target("/app", { children: 9 }));
    await page.click("Export a backup first");
    await waitFor(() => expect(page.text()).toContain("Exported 9 znodes to "));
    expect(page.text()).toContain("1 could not be read.");
    expect(page.writes).toEqual([]);
  });

  it("rejects a truncated export", async () => {
    const page = await mountAsOperator(subtreeCount, ({ pathname }) =>
      pathname === "/api/export" ? { path: "a" } : undefined,
    );
    await page.runAction("clear", target("/app", { children: 9 }));
    await page.click("Export a backup first");
    await waitFor(() => expect(page.text()).toContain("The export is incomplete."));
    expect(page.button("Export a backup first")).toBeTruthy();
  });
});
