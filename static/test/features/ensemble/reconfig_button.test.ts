import { html } from "lit";
import { expect, it } from "vitest";
import "../../../src/features/ensemble/reconfig_button";
import { mount } from "../../support/mount";

it.each([
  { permissions: [], readOnly: false, isShown: false },
  { permissions: ["ensemble.reconfig"], readOnly: false, isShown: true },
  { permissions: ["ensemble.reconfig"], readOnly: true, isShown: false },
])("shows the button only if the user can reconfigure: %j", async ({ permissions, readOnly, isShown }) => {
  const view = { permissions: new Set(permissions), readOnly };
  const page = await mount(html`<zs-reconfig-button></zs-reconfig-button>`, { view });
  expect(page.text().includes("Reconfigure")).toBe(isShown);
});
