// Tests how an `EditSession` handles the deletion of the znode /a, whose data it edits.
import { describe, expect, test } from "vitest";
import type { Znode } from "../../../src/live/protocol";
import { createSession, openSession, stat, subscriptionUpdate, utf8 } from "./edit_session_fixture";

const RECEIVED_AT_MS = 1_000;
/** What the browser's live subscription to /a delivers after the deletion. */
const DELETION_UPDATE = { path: "/a", exists: false } as Znode;

describe("a deleted znode", () => {
  test("cannot be opened", async () => {
    const { server, session } = createSession();
    server.znode = null;
    expect(await session.open()).toBe(false);
    expect(session.error?.code).toBe("no-znode");
  });

  test("is detected from the subscription, until the subscription reports that it exists again", async () => {
    const { session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate(DELETION_UPDATE, RECEIVED_AT_MS);
    expect(session.isDeleted).toBe(true);
    session.handleUpdate(subscriptionUpdate({ version: 3, mzxid: "0x10" }), RECEIVED_AT_MS);
    expect(session.isDeleted).toBe(false);
  });

  test("is detected from a failed save, and can be re-created", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    server.writeResponse = [404, { problem: { code: "no-znode", message: "The znode does not exist.", hint: "" } }];
    await session.save(utf8("new"));
    expect(session.isDeleted).toBe(true);
    server.writeResponse = { result: "ok", path: "/a", stat: stat({ version: 0, mzxid: "0x50" }) };
    await session.recreate(utf8("new"));
    expect(server.writeRequests.at(-1)).toMatchObject({
      method: "POST",
      pathname: "/api/znodes",
      body: { path: "/a", kind: "persistent", parents: true, data: { value: btoa("new") } },
    });
    expect(session.phase).toEqual("saved");
    expect(session.base?.version).toEqual(0);
  });

  // The "•••" replaces a digest that the user may not see, so that ACL cannot be reproduced.
  test.each([
    { scheme: "ip", id: "10.0.0.1", keepsAcl: true },
    { scheme: "digest", id: "bob:•••", keepsAcl: false },
  ])("is re-created with its ACL unless that has masked digests: $scheme", async ({ scheme, id, keepsAcl }) => {
    const { server, session } = createSession();
    const acl = [{ scheme, id, perms: "rw" }];
    // The session must send back only `scheme`, `id` and `perms`, and drop the response's extra `user` field.
    server.handlers.unshift(({ method }) =>
      method === "GET"
        ? { exists: true, data: "", stat: stat({ version: 3, mzxid: "0x10" }), acl: [{ ...acl[0], user: "" }] }
        : undefined,
    );
    await session.open();
    session.handleUpdate(DELETION_UPDATE, RECEIVED_AT_MS);
    await session.recreate(utf8("new"));
    expect((server.writeRequests.at(-1)!.body as { acl?: object }).acl).toEqual(keepsAcl ? acl : undefined);
  });

  test("discards a pending conflict", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    server.znode = { text: "theirs", version: 4, mzxid: "0x20" };
    await session.loadConflict();
    expect(session.conflict?.version).toBe(4);
    session.handleUpdate(DELETION_UPDATE, RECEIVED_AT_MS);
    expect(session.isDeleted).toEqual(true);
    expect(session.conflict).toBeNull();
    expect(session.remoteChange).toBeNull();
  });

  test("becomes a conflict if another client re-creates it first", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate(DELETION_UPDATE, RECEIVED_AT_MS);
    server.znode = { text: "theirs", version: 0, mzxid: "0x60" };
    server.writeResponse = [409, { problem: { code: "exists", message: "The znode already exists.", hint: "" } }];
    await session.recreate(utf8("new"));
    expect(session.isDeleted).toEqual(false);
    expect(session.conflict?.version).toEqual(0);
  });
});
