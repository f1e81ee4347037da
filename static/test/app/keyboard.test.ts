// Space is the shortcut that pauses the page. These tests check when it does that, and when it presses a button.
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { isShortcutEvent, listenForShortcuts, SpaceKeyInterceptor } from "../../src/app/keyboard";
import type { ViewState } from "../../src/live/view";
import { isCtrlLetter } from "../../src/ui/key_name";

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

let pauseCount = 0;
let buttonPressCount = 0;
let button: HTMLButtonElement;
let otherButton: HTMLButtonElement;

beforeEach(() => {
  pauseCount = buttonPressCount = 0;
  document.body.innerHTML = `<button id="one">Add node</button><button id="two">Kill</button><input />`;
  button = document.querySelector("#one")!;
  otherButton = document.querySelector("#two")!;
  // A browser presses the focused button on Space unless the event is canceled. Count those presses.
  for (const element of [button, otherButton])
    element.addEventListener("keydown", (event) => event.key === " " && !event.defaultPrevented && buttonPressCount++);
});
afterEach(() => document.body.replaceChildren());
new SpaceKeyInterceptor(window, () => {
  pauseCount += 1;
  return true; // The key was handled.
}).start();

const pressSpace = (target: Element): KeyboardEvent => {
  const down = new KeyboardEvent("keydown", { key: " ", bubbles: true, cancelable: true });
  target.dispatchEvent(down);
  target.dispatchEvent(new KeyboardEvent("keyup", { key: " ", bubbles: true, cancelable: true }));
  return down;
};
/** Focuses an element with the mouse. In contrast, a bare `focus()` call stands for keyboard navigation. */
const click = (target: HTMLElement): void => {
  target.dispatchEvent(new PointerEvent("pointerdown", { bubbles: true }));
  target.focus();
};

it("pauses after a click on a button instead of pressing it again", () => {
  click(button);
  expect(pressSpace(button).defaultPrevented).toBe(true);
  expect({ pauseCount, buttonPressCount }).toEqual({ pauseCount: 1, buttonPressCount: 0 });
});

it("lets Space press a button that has keyboard focus", () => {
  button.focus();
  pressSpace(button);
  expect({ pauseCount, buttonPressCount }).toEqual({ pauseCount: 0, buttonPressCount: 1 });
});

it("lets Space press a button once the keyboard has moved the focus after a click", () => {
  click(button);
  otherButton.focus();
  pressSpace(otherButton);
  button.focus();
  pressSpace(button);
  expect({ pauseCount, buttonPressCount }).toEqual({ pauseCount: 0, buttonPressCount: 2 });
});

it("pauses after a click on a navigation link", () => {
  document.body.innerHTML = `<a href="/znodes">Tree</a>`;
  const link = document.querySelector("a")!;
  click(link);
  pressSpace(link);
  expect(pauseCount).toBe(1);
});

it("does not intercept Space on a tree row, which has its own use for the key", () => {
  document.body.innerHTML = `<div role="treeitem" tabindex="0">/a</div>`;
  const row = document.querySelector<HTMLElement>("div")!;
  click(row);
  expect(pressSpace(row).defaultPrevented).toBe(false);
  expect(pauseCount).toBe(0);
});

it.each([
  { key: "S", code: "KeyS", isSave: true },
  { key: "ы", code: "KeyS", isSave: true },
  // The Dvorak layout.
  { key: "s", code: "Semicolon", isSave: true },
  { key: "o", code: "KeyS", isSave: false },
])("recognizes Ctrl+S by its letter, or else by its position: %o", ({ isSave, ...init }) => {
  expect(isCtrlLetter(new KeyboardEvent("keydown", { ...init, ctrlKey: true }), "s")).toBe(isSave);
});

it("keeps the keys of an input method from every handler", () => {
  // Other test files share this window.
  const addListener = vi.spyOn(window, "addEventListener");
  listenForShortcuts(() => ({}) as ViewState);
  const listeners = [...addListener.mock.calls];
  addListener.mockRestore();
  onTestFinished(() => {
    for (const [type, listener, options] of listeners) window.removeEventListener(type, listener, options);
  });
  const field = document.body.appendChild(document.createElement("input"));
  const handler = vi.fn<() => void>();
  field.addEventListener("keydown", handler);
  for (const init of [{ isComposing: true }, { keyCode: 229 }])
    field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", ...init }));
  expect(handler).not.toHaveBeenCalled();
  field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" }));
  expect(handler).toHaveBeenCalledOnce();
});
