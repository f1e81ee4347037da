// The API masks the password hash in a digest ID, as in "bob:•••". `OPEN_ACL` gives anyone all permissions.
// `READ_ONLY_ACL` has two entries: anyone can read, and Zooscope's own identity has all permissions.
import { describe, expect, it } from "vitest";
import {
  findLockouts,
  getAclEntryError,
  READ_ONLY_ACL,
  toDraftEntry,
  toRequestEntry,
} from "../../../src/features/znodes/acl";
import { aclsEqual, describeIdentity, describePermissions, isMaskedDigest, OPEN_ACL } from "../../../src/format/acl";

describe("ACLs", () => {
  it("are described without their digests", () => {
    const masked = { scheme: "digest", id: "bob:•••", perms: "rw" };
    expect(`${describeIdentity(masked)} ${describePermissions("rw")}.`).toBe(
      "User bob can read its data, list its children and write its data.",
    );
    expect(describeIdentity({ scheme: "digest", id: "bob:3dvNSdgb+yGCqWYxCN2kVDLDx+4=", perms: "r" })).toBe("User bob");
    expect(describePermissions("cdrwa")).toBe("has all permissions");
    expect(isMaskedDigest(masked)).toBe(true);
    expect(isMaskedDigest({ scheme: "digest", id: "•••", perms: "r" })).toBe(true);
    expect(isMaskedDigest({ scheme: "digest", id: "bob:abc", perms: "r" })).toBe(false);
  });

  it("keep a masked digest, and send a password only if one was entered", () => {
    const entry = toDraftEntry({ scheme: "digest", id: "bob:•••", perms: "rw" });
    expect(getAclEntryError(entry)).toBe("");
    expect(toRequestEntry(entry)).toEqual({ scheme: "digest", id: "bob:•••", perms: "rw" });
    expect(toRequestEntry({ ...entry, password: "s" })).toEqual({
      scheme: "digest",
      user: "bob",
      password: "s",
      perms: "rw",
    });
  });

  it("require a username without a colon, and a password, in a new digest entry", () => {
    const newEntry = toDraftEntry({ scheme: "digest", id: "", perms: "rw" });
    expect(getAclEntryError({ ...newEntry, user: "bo:b" })).toContain("':'");
    expect(getAclEntryError({ ...newEntry, user: "eve" })).toContain("password");
  });

  // A lockout is the loss of READ or of ADMIN, so an ACL causes up to two. Its scope is "everyone" if no entry grants
  // the permission, "zooscope" if no such entry matches Zooscope, and "possible" if the match cannot be determined.
  const NO_LOCKOUT: string[] = [];
  const LOSES_BOTH = ["zooscope", "zooscope"];
  const MAY_LOSE_ONE = ["possible"];
  const MAY_LOSE_BOTH = ["possible", "possible"];
  const EVERYONE_LOSES_ONE = ["everyone"];
  const anyone = (perms: string) => ({ scheme: "world", id: "anyone", perms });

  it.each([
    [OPEN_ACL, NO_LOCKOUT],
    [READ_ONLY_ACL, NO_LOCKOUT],
    [[anyone("r")], EVERYONE_LOSES_ONE], // No entry grants ADMIN.
    [[anyone("cdwa")], EVERYONE_LOSES_ONE], // No entry grants READ.
    [[{ scheme: "digest", id: "bob:•••", perms: "cdrwa" }], MAY_LOSE_BOTH],
    [[anyone("r"), { scheme: "ip", id: "10.0.0.1", perms: "a" }], MAY_LOSE_ONE], // Only ADMIN is in doubt.
  ])("report the lockouts of %j if Zooscope's identities are unknown", (entries, scopes) => {
    expect(findLockouts(entries).map(({ scope }) => scope)).toEqual(scopes);
  });

  const ZOOSCOPE_IDENTITIES = [
    ["digest", "bob"],
    ["ip", "10.0.0.1"],
  ] as const;

  it.each([
    ["digest", "bob:•••", MAY_LOSE_BOTH], // The password may differ.
    ["digest", "eve:•••", LOSES_BOTH],
    ["ip", "10.0.0.1", NO_LOCKOUT],
    ["ip", "10.0.0.2", LOSES_BOTH],
    ["ip", "10.0.0.0/8", MAY_LOSE_BOTH], // Address ranges are not evaluated.
    ["sasl", "bob", LOSES_BOTH], // Zooscope has no SASL identity.
    ["custom", "bob", MAY_LOSE_BOTH], // A custom scheme has unknown rules.
  ])("compare %s:%s with Zooscope's identities", (scheme, id, scopes) => {
    const entries = [{ scheme, id, perms: "cdrwa" }];
    expect(findLockouts(entries, ZOOSCOPE_IDENTITIES).map(({ scope }) => scope)).toEqual(scopes);
    // The superuser is never locked out.
    expect(findLockouts(entries, [["super", ""]])).toEqual([]);
  });

  it("are equal in any order", () => {
    expect(aclsEqual(READ_ONLY_ACL, [...READ_ONLY_ACL].reverse())).toBe(true);
    expect(
      aclsEqual([{ scheme: "world", id: "anyone", perms: "rw" }], [{ scheme: "world", id: "anyone", perms: "wr" }]),
    ).toBe(true);
    expect(aclsEqual(READ_ONLY_ACL, OPEN_ACL)).toBe(false);
  });
});

it("describeIdentity uses the username that is being entered", () => {
  expect(describeIdentity({ scheme: "digest", id: "", perms: "r", user: "bob" })).toBe("User bob");
  expect(describeIdentity({ scheme: "digest", id: "bob:•••", perms: "r" })).toBe("User bob");
});
