import { afterEach, beforeEach, expect, it } from "vitest";
import { ignoreRepeatedClicks } from "../../src/ui/double_click";

let guard: AbortController;
let root: HTMLElement;

beforeEach(() => {
  guard = new AbortController();
  ignoreRepeatedClicks(guard.signal);
  root = document.body.appendChild(document.createElement("div"));
  root.innerHTML =
    '<button id="a"></button><button id="b"></button><button id="next" data-repeatable></button><label><input id="field"></label>';
});
afterEach(() => {
  guard.abort();
  root.remove();
});

/** Returns whether both the press and the click took effect. */
function press(id: string, detail: number, pointerType = "mouse"): boolean {
  const target = root.querySelector(`#${id}`)!;
  target.dispatchEvent(new PointerEvent("pointerdown", { bubbles: true, pointerType }));
  const send = (type: string) =>
    target.dispatchEvent(new MouseEvent(type, { bubbles: true, cancelable: true, detail }));
  return [send("mousedown"), send("click")].every(Boolean);
}

it.each([
  ["a", "a", false],
  ["a", "b", false],
  ["a", "next", false],
  ["next", "next", true],
  ["field", "field", true],
])("after a click on %s, the second click on %s acts: %s", (first, second, acts) => {
  expect([press(first, 1), press(second, 2)]).toEqual([true, acts]);
});

it("drops a second tap on the same or a new control, but not on a neighbor", () => {
  expect([press("a", 1, "touch"), press("a", 1, "touch"), press("b", 1, "touch")]).toEqual([true, false, true]);
  root.querySelector("#b")!.remove();
  expect(press("a", 1, "touch")).toBe(false);
});

it("toggles a checkbox once, even if both clicks on its label have the same time", () => {
  root.innerHTML = '<label><input type="checkbox"> Include ACLs</label>';
  for (const detail of [1, 2]) {
    const event = new MouseEvent("click", { bubbles: true, cancelable: true, detail });
    root.querySelector("label")!.dispatchEvent(Object.defineProperty(event, "timeStamp", { value: 1 }));
  }
  expect(root.querySelector("input")!.checked).toBe(true);
});
