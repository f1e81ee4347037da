import { expect, it } from "vitest";
import { node } from "../../../gallery/builders/node";
import { renderExpireAction } from "../../../src/features/sessions";
import { mount } from "../../support/mount";

const ACTION_HEADING = "Bypasses the session timeout";

it("offers to expire a client's session only with the session.expire permission", async () => {
  const page = await mount(null);
  const client = node(0, { session: "0x7" });
  await page.render(renderExpireAction({ ...page.view, permissions: new Set(["session.expire"]) }, client));
  expect(page.text()).toContain(ACTION_HEADING);
  await page.render(renderExpireAction({ ...page.view, permissions: new Set(["node.kill"]) }, client));
  expect(page.text()).not.toContain(ACTION_HEADING);
});
