import { html } from "lit";
import { customElement } from "lit/decorators.js";
import { expect, it } from "vitest";
import { Dialog } from "../../src/ui/dialog";
import { mount, mountDialog } from "../support/mount";

@customElement("zs-test-stacked-dialog")
class TestDialog extends Dialog {
  readonly kind = "test";
  disconnectCount = 0;

  get element(): HTMLDialogElement {
    return this.closest("dialog")!;
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.disconnectCount++;
  }

  protected override render() {
    return html`<h2 id=${this.titleId}>Test</h2>`;
  }
}

async function mountStack() {
  const regular = new TestDialog();
  const overlay = new TestDialog();
  const page = await mountDialog(regular);
  const { dialogs } = page.services;
  dialogs.openOverlay(overlay);
  await page.settle();
  return { page, dialogs, regular, overlay };
}

it("closes only the overlay on Escape, and keeps the state of the dialog underneath", async () => {
  const { page, regular, overlay } = await mountStack();
  const { element } = overlay;
  regular.element.scrollTop = 40;
  element.dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", cancelable: true }));
  await page.settle();
  expect([element.open, element.isConnected]).toEqual([false, false]);
  expect([regular.element.open, regular.element.scrollTop, regular.disconnectCount]).toEqual([true, 40, 0]);
});

it("keeps the overlay when the dialog underneath is replaced or closed", async () => {
  const { page, dialogs, overlay } = await mountStack();
  dialogs.open(new TestDialog());
  await page.settle();
  dialogs.close();
  await page.settle();
  expect([overlay.element.open, overlay.disconnectCount]).toEqual([true, 0]);
  overlay.close();
  await page.settle();
  expect(page.texts("dialog[open]")).toEqual([]);
});

it("does not show a new regular dialog until the overlay closes", async () => {
  const page = await mount(null);
  const { dialogs } = page.services;
  const overlay = new TestDialog();
  const regular = new TestDialog();
  dialogs.openOverlay(overlay);
  dialogs.open(regular);
  await page.settle();
  expect(regular.element.open).toBe(false);
  overlay.close();
  await page.settle();
  expect(regular.element.open).toBe(true);
});

it("keeps the upper overlay when the lower one closes", async () => {
  const { page, dialogs, overlay } = await mountStack();
  const upper = new TestDialog();
  dialogs.openOverlay(upper);
  await page.settle();
  overlay.close();
  await page.settle();
  expect([upper.element.open, upper.disconnectCount]).toEqual([true, 0]);
});

it("ignores a click on the backdrop of an overlay", async () => {
  const { dialogs, regular, overlay } = await mountStack();
  overlay.element.click();
  expect(dialogs.topmost).toBe(overlay);
  expect(dialogs.current).toBe(regular);
});

it("shows toasts only in the topmost dialog", async () => {
  const { page, overlay } = await mountStack();
  page.services.toasts.add("problem", "It failed.", "");
  await page.settle();
  expect(page.texts(".toast")).toHaveLength(1);
  expect(overlay.element.contains(page.find(".toast"))).toBe(true);
});
