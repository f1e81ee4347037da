import { expect, it } from "vitest";
import { mountAsOperator, OK } from "./fixture";

it("replaces each ACL at its current version, after a lockout is confirmed", async () => {
  const page = await mountAsOperator(({ method, pathname, path }) => {
    if (pathname !== "/api/acl") return undefined;
    return method === "GET" ? { acl: [], aversion: path === "/a" ? 3 : 7 } : OK;
  });
  await page.runAction("acl", "/a", "/b");
  // The form starts with all permissions for anyone. Without ADMIN, nobody could change the ACLs again.
  await page.toggle("admin");
  expect(page.button("Apply to 2 znodes").disabled).toBe(true);
  await page.toggle("Apply anyway");
  await page.click("Apply to 2 znodes");

  const acl = [{ scheme: "world", id: "anyone", perms: "cdrw" }];
  const updates = page.server.requests.filter(({ method }) => method === "PUT").map(({ path, body }) => [path, body]);
  expect(updates).toEqual([
    ["/a", { acl, aversion: 3 }],
    ["/b", { acl, aversion: 7 }],
  ]);
  expect(page.text()).toContain("2 of 2 done.");
});
