import { html } from "lit";
import { describe, expect, it } from "vitest";
import "../../src/ui/tooltip";
import { mount } from "../support/mount";
import { waitFor } from "../support/clock";

const TEMPLATE = html`<span data-tooltip="Latest transaction ID">zxid</span>
  <button data-tooltip="Pause (Space)">Pause</button>
  <zs-tooltip></zs-tooltip>`;

function firePointer(target: Element, type: string, pointerType: string): void {
  target.dispatchEvent(new PointerEvent(type, { bubbles: true, pointerType }));
}

describe("Tooltip", () => {
  it("describes a hovered element until a key is pressed", async () => {
    const page = await mount(TEMPLATE);
    const button = page.button("Pause");
    firePointer(button, "pointerover", "mouse");
    await waitFor(() => expect(page.text("zs-tooltip")).toBe("Pause (Space)"));
    expect(button.getAttribute("aria-describedby")).toBe("tooltip");
    button.dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", bubbles: true }));
    expect(page.text("zs-tooltip")).toBe("");
    expect(button.hasAttribute("aria-describedby")).toBe(false);
  });

  it("stays open when its element scrolls while it has the focus", async () => {
    const page = await mount(TEMPLATE);
    const button = page.button("Pause");
    firePointer(button, "pointerover", "mouse");
    await waitFor(() => expect(page.text("zs-tooltip")).toBe("Pause (Space)"));
    button.focus();
    button.parentElement!.dispatchEvent(new Event("scroll"));
    expect(page.text("zs-tooltip")).toBe("Pause (Space)");
  });

  it("closes when its element scrolls without having the focus", async () => {
    const page = await mount(TEMPLATE);
    firePointer(page.find("span"), "pointerdown", "touch");
    expect(page.text("zs-tooltip")).toBe("Latest transaction ID");
    page.find("span").parentElement!.dispatchEvent(new Event("scroll"));
    expect(page.text("zs-tooltip")).toBe("");
  });

  it("opens on a tap on text, and on a long press on a control", async () => {
    const page = await mount(TEMPLATE);
    firePointer(page.find("span"), "pointerdown", "touch");
    expect(page.text("zs-tooltip")).toBe("Latest transaction ID");
    firePointer(page.button("Pause"), "pointerdown", "touch");
    expect(page.text("zs-tooltip")).toBe("");
    // The finger stays down, so waiting turns the touch into a long press.
    await waitFor(() => expect(page.text("zs-tooltip")).toBe("Pause (Space)"));
  });
});
