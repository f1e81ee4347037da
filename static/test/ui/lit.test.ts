import { html, render } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { expect, test } from "vitest";

// lit-html 3.3.1 to 3.3.3 fail this test (lit/lit#5298), which is why package.json has 3.3.0.
test("a list whose rows are replaced leaves no nodes behind", () => {
  const list = document.createElement("ul");
  const nodeCounts = [1, 2, 3].map((id) => {
    render(
      repeat([id], String, () => html`<li></li>`),
      list,
    );
    return list.childNodes.length;
  });
  expect(new Set(nodeCounts).size).toBe(1);
});
