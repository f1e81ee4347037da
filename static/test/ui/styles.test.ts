import { html, render } from "lit";
import { expect, it } from "vitest";
import { styles } from "../../src/ui/styles_directive";

it("the styles directive sets each CSS property, and removes those that a later render omits", () => {
  const root = document.createElement("div");
  const draw = (properties: Record<string, string>) => render(html`<p style=${styles(properties)}></p>`, root);
  draw({ height: "28px", "--in": "2" });
  const { style } = root.querySelector("p") as HTMLElement;
  expect([style.height, style.getPropertyValue("--in")]).toEqual(["28px", "2"]);
  draw({ "--in": "3" });
  expect([style.height, style.getPropertyValue("--in")]).toEqual(["", "3"]);
});
