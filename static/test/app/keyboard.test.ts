import { expect, it } from "vitest";
import { isShortcutEvent } from "../../src/app/keyboard";

/** Presses a key on `target`, and returns whether that counts as a shortcut. */
const press = (key: string, target: Element, eventOptions: KeyboardEventInit = {}) => {
  let isShortcut = false;
  const listen = (event: Event) => (isShortcut = isShortcutEvent(event as KeyboardEvent));
  window.addEventListener("keydown", listen, { once: true });
  target.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true, ...eventOptions }));
  window.removeEventListener("keydown", listen);
  return isShortcut;
};

it("does not treat typing, button presses or keys with modifiers as shortcuts", () => {
  document.body.innerHTML = "<input><button></button><dialog><p></p></dialog><div></div>";
  const input = document.querySelector("input")!;
  const button = document.querySelector("button")!;
  const inDialog = document.querySelector("dialog p")!;
  const plainElement = document.querySelector("div")!;
  expect(press("p", input)).toBe(false);
  expect(press("Escape", input)).toBe(true);
  expect(press(" ", button)).toBe(false);
  expect(press("p", button)).toBe(true);
  expect(press(" ", plainElement)).toBe(true);
  expect(press("p", plainElement, { ctrlKey: true })).toBe(false);
  // While a dialog is open, Escape belongs to the dialog.
  document.querySelector("dialog")?.setAttribute("open", "");
  expect(press("Escape", inDialog)).toBe(false);
  expect(press("Escape", document.body)).toBe(false);
  document.body.replaceChildren();
});
