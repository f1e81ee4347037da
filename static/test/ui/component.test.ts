import { html } from "lit";
import { customElement, property } from "lit/decorators.js";
import { expect, it } from "vitest";
import { Component } from "../../src/ui/component";
import { mount } from "../support/mount";

@customElement("test-fragile")
class Fragile extends Component {
  @property({ attribute: false }) isBroken = false;

  protected override render() {
    if (this.isBroken) throw new Error("Broken.");
    return html`<p>Working</p>`;
  }
}

it("shows a message while a component fails to render", async () => {
  const component = new Fragile();
  const page = await mount(component);
  component.isBroken = true;
  await expect(component.updateComplete).rejects.toThrow("Broken.");
  expect(page.text()).toContain("failed to render");
});
