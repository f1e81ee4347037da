import { afterEach, beforeEach, expect, it } from "vitest";
import { SpaceKeyInterceptor } from "../../src/app/space_key_interceptor";

let pauseCount = 0;
let buttonPressCount = 0;
let button: HTMLButtonElement;
let other: HTMLButtonElement;

beforeEach(() => {
  pauseCount = buttonPressCount = 0;
  document.body.innerHTML = `<button id="one">Add node</button><button id="two">Kill</button><input />`;
  button = document.querySelector("#one")!;
  other = document.querySelector("#two")!;
  // Like a browser, clicks the focused element unless the event was canceled.
  for (const element of [button, other])
    element.addEventListener("keydown", (event) => event.key === " " && !event.defaultPrevented && buttonPressCount++);
});
afterEach(() => document.body.replaceChildren());
new SpaceKeyInterceptor(window, () => {
  pauseCount += 1;
  return true;
}).start();

const press = (target: Element): KeyboardEvent => {
  const down = new KeyboardEvent("keydown", { key: " ", bubbles: true, cancelable: true });
  target.dispatchEvent(down);
  target.dispatchEvent(new KeyboardEvent("keyup", { key: " ", bubbles: true, cancelable: true }));
  return down;
};
const click = (target: HTMLElement): void => {
  target.dispatchEvent(new PointerEvent("pointerdown", { bubbles: true }));
  target.focus();
};

it("pauses after a click on a button instead of pressing it again", () => {
  click(button);
  expect(press(button).defaultPrevented).toBe(true);
  expect([pauseCount, buttonPressCount]).toEqual([1, 0]);
});

it("lets Space press a button that has keyboard focus", () => {
  button.focus();
  press(button);
  expect([pauseCount, buttonPressCount]).toEqual([0, 1]);
});

it("lets Space press a button once the keyboard has moved the focus after a click", () => {
  click(button);
  other.focus();
  press(other);
  button.focus();
  press(button);
  expect([pauseCount, buttonPressCount]).toEqual([0, 2]);
});

it("pauses after a click on a navigation link", () => {
  document.body.innerHTML = `<a href="/znodes">Tree</a>`;
  const link = document.querySelector("a")!;
  click(link);
  press(link);
  expect(pauseCount).toBe(1);
});

it("leaves Space to tree rows", () => {
  document.body.innerHTML = `<div role="treeitem" tabindex="0">/a</div>`;
  const row = document.querySelector<HTMLElement>("div")!;
  click(row);
  expect(press(row).defaultPrevented).toBe(false);
  expect(pauseCount).toBe(0);
});
