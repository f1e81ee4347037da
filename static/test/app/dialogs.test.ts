import { expect, it } from "vitest";
import { ShareDialog } from "../../src/app/share_dialog";
import { ShortcutsDialog } from "../../src/app/shortcuts";
import { mount, mountDialog } from "../support/mount";

it("shows toasts inside the open dialog, where they can be clicked", async () => {
  const page = await mount(null);
  const { dialogs, toasts } = page.services;
  /** Returns the text of the dialog that contains the toast, or "" if the toast is outside any dialog. */
  const getTextOfToastDialog = async (): Promise<string> => {
    await page.settle();
    return page.find(".toast").closest("dialog")?.textContent ?? "";
  };
  toasts.add("problem", "It failed.", "");
  expect(await getTextOfToastDialog()).toBe("");
  dialogs.open(new ShortcutsDialog());
  expect(await getTextOfToastDialog()).toContain("Keyboard shortcuts");
  dialogs.open(new ShareDialog());
  expect(await getTextOfToastDialog()).toContain("Invite viewers");
  dialogs.close();
  expect(await getTextOfToastDialog()).toBe("");
});

it("shares one link to the live page, and one to the displayed time rounded to whole milliseconds", async () => {
  const page = await mountDialog(new ShareDialog(), { url: "/znodes?znode=%2Fapp", view: { now: 5_000.5 } });
  const buttons = [...page.root.querySelectorAll<HTMLElement>(".share-links button")];
  // Each button's tooltip is its full URL.
  const links = buttons.map(({ dataset }) => dataset["tooltip"]?.slice(location.origin.length));
  expect(links).toEqual(["/znodes?znode=%2Fapp", "/znodes?znode=%2Fapp&at=5001"]);
});
