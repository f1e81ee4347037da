import { describe, expect, it } from "vitest";
import { QuestionDialog } from "../../../src/features/classroom/question_dialog";
import { type Fixture, mountDialog } from "../../support/mount";

async function mountFilledDialog(): Promise<Fixture> {
  const page = await mountDialog(new QuestionDialog());
  await page.fill("Question", "Who leads?");
  await page.fill("Option a", "node-1");
  await page.fill("Option c", " node-2 ");
  return page;
}

describe("QuestionDialog", () => {
  it("requires a question and two options", async () => {
    const page = await mountFilledDialog();
    expect(page.button("Ask").disabled).toBe(false);
    await page.fill("Option c", "");
    expect(page.button("Ask").disabled).toBe(true);
  });

  it("sends the nonempty options, trimmed, and closes", async () => {
    const page = await mountFilledDialog();
    // Accept every request.
    page.server.handlers.push(() => ({}));
    await page.click("Ask");
    expect(page.server.requests).toMatchObject([{ body: { text: "Who leads?", options: ["node-1", "node-2"] } }]);
    expect(page.find<HTMLDialogElement>("dialog").open).toBe(false);
  });

  it("shows an error until the next edit", async () => {
    const page = await mountFilledDialog();
    page.server.handlers.push(() => [409, { problem: { code: "failed", message: "A question is open." } }]);
    await page.click("Ask");
    expect(page.text("[role=alert]")).toBe("A question is open.");
    await page.fill("Option b", "node-3");
    expect(page.texts("[role=alert]")).toEqual([]);
  });

  it("asks before discarding input", async () => {
    const page = await mountFilledDialog();
    await page.click("Cancel");
    expect(page.text("[role=alert]")).toContain("Close without saving?");
    await page.click("Close");
    expect(page.services.dialogs.current).toBeNull();
  });
});
