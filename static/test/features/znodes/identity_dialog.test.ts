// Tests the "View as another identity" dialog, which reads znodes with another ZooKeeper user's credentials.
import { describe, expect, it } from "vitest";
import { describeAccess } from "../../../src/features/znodes/identity_dialog";
import { mountAsOperator, error } from "./fixture";

/**
 * Builds a response of /api/identity. `password` is the verdict on the password: "right", "wrong", or "" if the ACL
 * cannot tell. `ticket` is a token that exempts later requests from the rate limit on password guesses.
 *
 * Permissions are ACL letters ("r" is read, "w" is write). The unverified ones apply only if the password is correct.
 */
const report = (overrides: object) => ({
  password: "",
  znode: { exists: true, data: btoa("hello"), length: 5 },
  permissions: "r",
  unverified_permissions: "",
  acl_known: true,
  no_acl_entry: false,
  children: [],
  omitted_count: 0,
  ticket: "t1",
  ...overrides,
});

describe("IdentityDialog", () => {
  it("shows the user's access to each znode, and reuses the credentials until the identity is switched", async () => {
    const children = [
      { name: "open", unreadable: false },
      { name: "denied", unreadable: true },
    ];
    const appReport = report({ children });
    const deniedReport = report({
      password: "wrong",
      znode: { exists: true, unreadable: true },
      permissions: "",
      children: null,
    });
    const otherReport = report({ password: "right" });
    const responses = [appReport, deniedReport, otherReport];
    const page = await mountAsOperator(({ pathname }) =>
      pathname === "/api/identity" ? responses.shift() : undefined,
    );
    await page.runAction("identity", "/app");
    await page.type("Username", "eve");
    await page.type("Password", "secret");
    await page.click("View");
    expect(page.text("#dialog-title")).toBe("Viewing as eve");
    expect(page.text()).toContain(
      "eve can read its data and list its children. The password cannot be verified against this ACL.",
    );
    expect(page.text(".code")).toBe("hello");

    // Browse to a child.
    await page.click("denied");
    expect(page.text()).toContain("eve cannot list");
    expect(page.text()).toContain("different password");

    // Reopen the dialog for another znode. It does not ask for the credentials again.
    page.services.dialogs.close();
    await page.runAction("identity", "/other");
    expect(page.text("[aria-current]")).toBe("other");
    expect(page.text(), "a correct password must not cause a warning").not.toContain("password");
    const bodies = page.server.requests.filter(({ method }) => method === "POST").map(({ body }) => body);
    expect(bodies).toEqual([
      { path: "/app", user: "eve", password: "secret", ticket: "" },
      { path: "/app/denied", user: "eve", password: "secret", ticket: "t1" },
      { path: "/other", user: "eve", password: "secret", ticket: "t1" },
    ]);

    await page.click("Switch identity");
    expect([page.control("Username").value, page.control("Password").value]).toEqual(["", ""]);
  });

  it("shows the error of a rejected request, and keeps the username", async () => {
    const page = await mountAsOperator(({ pathname }) =>
      pathname === "/api/identity" ? [429, error("rate-limited", "Too many.")] : undefined,
    );
    await page.runAction("identity", "/app");
    await page.type("Username", "eve");
    await page.type("Password", "guess");
    await page.click("View");
    expect(page.text()).toContain("Too many.");
    expect(page.control("Username").value).toBe("eve");
  });

  it.each([
    [
      { permissions: "r", unverified_permissions: "w", acl_known: true },
      "eve can read its data and list its children. If the password is correct, eve can also write its data.",
    ],
    [{ permissions: "", unverified_permissions: "", acl_known: true }, "eve has no permissions."],
    [
      { permissions: "", unverified_permissions: "", acl_known: false },
      "eve cannot read this znode. Other permissions are unknown because Zooscope cannot read the ACL.",
    ],
  ])("describes the permissions %j", (access, expected) => {
    expect(describeAccess(access, "eve")).toBe(expected);
  });
});
