import { describe, expect, it } from "vitest";
import { permittedActions } from "../../src/features/znodes/actions";
import { formatPrefixes, PathPermissions, permissionsFromNames } from "../../src/live/permissions";

describe("PathPermissions", () => {
  const permissions = new PathPermissions(
    [
      { permission: "znode.create", prefix: "/app" },
      { permission: "subtree.delete", prefix: "/" },
      { permission: "subtree.export", prefix: "/" },
    ],
    ["/zookeeper", "/app/kept"],
  );

  it("apply to a prefix and its descendants, by whole segments", () => {
    expect(permissions.allows("znode.create", "/app")).toBe(true);
    expect(permissions.allows("znode.create", "/app/x/y")).toBe(true);
    expect(permissions.allows("znode.create", "/apple")).toBe(false);
    expect(permissions.allows("znode.set", "/app")).toBe(false);
  });

  it("exclude protected prefixes, and their ancestors for recursive actions", () => {
    expect(permissions.allows("znode.create", "/app/kept")).toBe(false);
    expect(permissions.allows("znode.create", "/app/kept/x")).toBe(false);
    expect(permissions.allowsInSubtree("subtree.delete", "/app")).toBe(false);
    expect(permissions.allowsInSubtree("subtree.delete", "/app/other")).toBe(true);
    expect(permissions.allowsInSubtree("subtree.delete", "/")).toBe(false);
    expect(permissions.allowsInSubtree("subtree.export", "/")).toBe(true);
    expect(
      permissionsFromNames(["subtree.import"]).allowsInSubtree("subtree.import", "/"),
      "an import skips /zookeeper",
    ).toBe(true);
    expect(permissionsFromNames(["subtree.import"]).allowsInSubtree("subtree.import", "/zookeeper")).toBe(false);
  });

  it("report a path as protected only if the user could otherwise change it", () => {
    expect(permissions.isProtected("/app/kept/x")).toBe(true);
    expect(permissions.isProtected("/app/other")).toBe(false);
    expect(permissionsFromNames(["subtree.export"]).isProtected("/zookeeper"), "the user has no write permission").toBe(
      false,
    );
    expect(permissionsFromNames(["znode.set"]).isProtected("/zookeeper/quota")).toBe(true);
  });

  it("list the writable prefixes without duplicates", () => {
    expect(
      new PathPermissions(
        [
          { permission: "znode.set", prefix: "/app" },
          { permission: "znode.create", prefix: "/app/jobs" },
          { permission: "subtree.export", prefix: "/" },
        ],
        [],
      ).writablePrefixes,
    ).toEqual(["/app"]);
    expect(formatPrefixes(["/a", "/b", "/c", "/d", "/e"])).toBe("under /a, /b, /c and 2 other paths");
  });

  it("allow only reading unless there is a znode permission", () => {
    expect(permissionsFromNames([]).canDoMoreThanRead).toBe(false);
    expect(permissionsFromNames(["node.kill", "audit.read"]).canDoMoreThanRead).toBe(false);
    expect(permissionsFromNames(["znode.set"]).canDoMoreThanRead).toBe(true);
  });

  it("limit the actions for several znodes to bulk actions", () => {
    const ids = (paths: string[]) =>
      permittedActions(permissionsFromNames(["znode.create", "znode.delete", "subtree.move"]), paths).map(
        ({ id }) => id,
      );
    expect(ids(["/a"])).toEqual(["copy-path", "compare", "create", "rename", "move", "delete"]);
    expect(ids(["/a", "/b"])).toEqual(["copy-path", "delete"]);
    expect(ids(["/zookeeper/quota"])).toEqual(["copy-path", "compare"]);
  });
});
