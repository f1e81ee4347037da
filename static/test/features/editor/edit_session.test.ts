// An `EditSession` edits one znode's data. Its `base` is the version that the edit started from. `remoteChange` is a
// change by another client that it has noticed, and `conflict` is that client's data, loaded for the user to review.
import { beforeEach, describe, expect, test, vi } from "vitest";
import { FakeApi, type FakeRequest } from "../../../gallery/fake_api";
import { ApiClient } from "../../../src/api/client";
import { EditSession } from "../../../src/features/editor/edit_session";
import type { Znode } from "../../../src/live/protocol";

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

interface Revision {
  version: number;
  /** The ID of the transaction that last wrote the data. */
  mzxid: string;
}

interface StoredZnode extends Revision {
  text: string;
}

const stat = ({ version, mzxid }: Revision) => ({
  version,
  mzxid,
  czxid: "0x1",
  pzxid: "0x1",
  ctime: 0,
  mtime: 0,
  cversion: 0,
  aversion: 0,
  owner: "0x0",
  data_length: 1,
  children: 0,
});

/** Returns the response to a write whose version is stale. It includes the znode's current state. */
const versionConflict = ({ text, version, mzxid }: StoredZnode): [status: number, body: object] => [
  409,
  {
    problem: { code: "wrong-version", message: "The znode is no longer at that version.", hint: "" },
    current: { version, mzxid, data: btoa(text), length: text.length },
  },
];

let server: FakeApi;
/** What the server returns when the session reads /a. Null means that /a does not exist. */
let storedZnode: StoredZnode | null;
let respondToWrite: (request: FakeRequest) => object | [number, object];
let session: EditSession;

beforeEach(() => {
  server = new FakeApi();
  storedZnode = null;
  respondToWrite = () => ({ result: "ok", path: "/a", stat: stat({ version: 4, mzxid: "0x11" }), zxid: "0x11" });
  server.handlers.push((request) => {
    if (request.method === "PUT" || request.method === "POST") return respondToWrite(request);
    if (request.pathname === "/api/znodes")
      return storedZnode
        ? {
            path: "/a",
            exists: true,
            kind: "persistent",
            data: btoa(storedZnode.text),
            stat: stat(storedZnode),
          }
        : { path: "/a", exists: false };
    return undefined;
  });
  session = new EditSession(new ApiClient(() => {}, server.fetch), "/a", () => {});
});

/** The time at which the session receives an update. */
const NOW = 1_000;
const DELETION_UPDATE = { path: "/a", exists: false } as Znode;

const writes = () => server.requests.filter(({ method }) => method !== "GET");
/** Returns the value that the browser's live subscription to /a (its topic) would deliver. */
const topicUpdate = (revision: Revision): Znode => ({ path: "/a", exists: true, stat: stat(revision) }) as Znode;

/** Stores /a on the server, and opens it for editing. */
function openZnode(znode: StoredZnode = { text: "old", version: 3, mzxid: "0x10" }): Promise<boolean> {
  storedZnode = znode;
  return session.open();
}

describe("saving", () => {
  test("sends the version that was opened", async () => {
    expect(await openZnode({ text: "old", version: 3, mzxid: "0x10" })).toBe(true);
    respondToWrite = () => ({ result: "ok", path: "/a", stat: stat({ version: 4, mzxid: "0x11" }), zxid: "0x11" });
    await session.save(utf8("new"));
    expect(writes()).toHaveLength(1);
    expect(writes()[0]).toMatchObject({
      method: "PUT",
      path: "/a",
      body: { data: { encoding: "base64", value: btoa("new") }, version: 3 },
    });
    expect([session.phase, session.base?.version]).toEqual(["saved", 4]);
  });

  test("reports a conflict if the version is stale", async () => {
    await openZnode();
    respondToWrite = () => versionConflict({ text: "theirs", version: 5, mzxid: "0x20" });
    await session.save(utf8("new"));
    expect(session.phase).toBe("editing");
    expect(session.conflict).toMatchObject({ version: 5, mzxid: "0x20", data: utf8("theirs") });
  });

  test("overwrites only the reviewed version, so a further change conflicts again", async () => {
    await openZnode({ text: "old", version: 3, mzxid: "0x10" });
    respondToWrite = () => versionConflict({ text: "theirs", version: 5, mzxid: "0x20" });
    await session.save(utf8("new"));
    respondToWrite = () => versionConflict({ text: "others", version: 6, mzxid: "0x30" });
    await session.save(utf8("new"));
    // The first save is based on the opened version, and the second on the version of the first conflict.
    expect(writes().map(({ body }) => (body as { version: number }).version)).toEqual([3, 5]);
    expect(session.conflict?.version).toBe(6);
    respondToWrite = () => ({ result: "ok", stat: stat({ version: 7, mzxid: "0x40" }) });
    await session.save(utf8("new"));
    expect([writes().length, session.phase]).toEqual([3, "saved"]);
  });

  test("uses an acknowledged conflict as the new base", async () => {
    await openZnode();
    respondToWrite = () => versionConflict({ text: "theirs", version: 5, mzxid: "0x20" });
    await session.save(utf8("new"));
    expect(session.acknowledgeConflict()?.version).toBe(5);
    expect([session.conflict, session.base?.version]).toEqual([null, 5]);
  });
});

describe("changes by other clients", () => {
  test("shows a conflict instead of writing if it already knows of a concurrent change", async () => {
    await openZnode({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate(topicUpdate({ version: 4, mzxid: "0x11" }), NOW);
    expect(session.remoteChange).toEqual({ version: 4, noticedAtMs: NOW, isRecreated: false });
    storedZnode = { text: "theirs", version: 4, mzxid: "0x11" };
    await session.save(utf8("new"));
    expect(writes()).toEqual([]);
    expect(session.conflict?.data).toEqual(utf8("theirs"));
    expect(session.remoteChange).toBeNull();
  });

  test("detects a change by its mzxid even if the version is the same", async () => {
    await openZnode({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate(topicUpdate({ version: 3, mzxid: "0x99" }), NOW);
    expect(session.remoteChange?.version).toBe(3);
  });

  // This znode was created (czxid 0x99) after the last write to the data that is being edited (mzxid 0x10).
  const recreatedStat = { ...stat({ version: 0, mzxid: "0x99" }), czxid: "0x99" };

  test("recognizes a re-creation in a topic update", async () => {
    await openZnode({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate({ path: "/a", exists: true, stat: recreatedStat } as Znode, NOW);
    expect(session.remoteChange).toEqual({ version: 0, noticedAtMs: NOW, isRecreated: true });
  });

  test("recognizes a re-creation after resuming a saved draft", async () => {
    session.resume({ version: 3, mzxid: "0x10", data: utf8("old") });
    server.handlers.unshift(({ method }) =>
      method === "GET" ? { exists: true, kind: "persistent", data: btoa("new"), stat: recreatedStat } : undefined,
    );
    await session.checkForChanges();
    expect(session.remoteChange).toMatchObject({ version: 0, isRecreated: true });
  });

  // The draft is based on mzxid 0x10. The current mzxid can be lower if the ensemble was restored from a backup.
  test.each(["0x5", "0x20"])("detects that a draft is stale if the current mzxid is %s", async (mzxid) => {
    storedZnode = { text: "other", version: 3, mzxid };
    session.resume({ version: 3, mzxid: "0x10", data: utf8("old") });
    await session.checkForChanges();
    session.handleUpdate(topicUpdate({ version: 3, mzxid }), NOW);
    expect(session.remoteChange?.version).toBe(3);
    await session.save(utf8("new"));
    expect([writes(), session.conflict?.data]).toEqual([[], utf8("other")]);
  });

  test("keeps the overwritten data for undo", async () => {
    await openZnode();
    storedZnode = { text: "theirs", version: 4, mzxid: "0x20" };
    await session.loadConflict();
    await session.save(utf8("both"));
    expect([session.phase, session.replacedData]).toEqual(["saved", utf8("theirs")]);
  });

  test("ignores topic updates that lag behind", async () => {
    await openZnode({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate(topicUpdate({ version: 2, mzxid: "0xf" }), NOW);
    session.handleUpdate(topicUpdate({ version: 3, mzxid: "0x10" }), NOW);
    expect(session.remoteChange).toBeNull();
  });
});

describe("failed saves", () => {
  test("reports a rejection and continues editing", async () => {
    await openZnode();
    respondToWrite = () => [403, { problem: { code: "protected", message: "This path is protected.", hint: "" } }];
    await session.save(utf8("new"));
    expect([session.phase, session.problem?.code]).toEqual(["editing", "protected"]);
    await session.save(utf8("new"));
    expect(writes()).toHaveLength(2);
  });

  test.each([
    { verdict: "applied", storedText: "new", phase: "saved" },
    { verdict: "not-applied", storedText: "old", phase: "editing" },
    { verdict: "undetermined", storedText: "old", phase: "editing" },
  ])("never retries after an unknown outcome that turns out to be $verdict", async ({ verdict, storedText, phase }) => {
    await openZnode();
    // The write times out. The session then asks for the verdict under the write's audit ID, first after 1 s.
    respondToWrite = () => [504, { problem: { code: "unknown", message: "No response.", hint: "" }, audit_id: 12 }];
    server.handlers.unshift(({ pathname }) =>
      pathname === "/api/actions/12"
        ? { result: "unknown", verdict, verdict_message: "The reason for the verdict." }
        : undefined,
    );
    await session.save(utf8("new"));
    expect(session.unknownSave).toMatchObject({ verdict: "pending" });
    storedZnode = { text: storedText, version: 4, mzxid: "0x11" };
    await vi.advanceTimersByTimeAsync(1500);
    expect(writes()).toHaveLength(1);
    expect(session.phase).toBe(phase);
    expect(session.unknownSave).toEqual({ verdict, message: "The reason for the verdict." });
  });

  test("leaves the outcome undetermined after a network error, and can load the stored data", async () => {
    await openZnode();
    server.handlers.unshift(({ method }) => {
      if (method === "PUT") throw new TypeError("network");
      return undefined;
    });
    await session.save(utf8("new"));
    expect(session.unknownSave?.verdict).toBe("undetermined");
    storedZnode = { text: "new", version: 4, mzxid: "0x11" };
    await session.loadConflict();
    expect(session.conflict?.data).toEqual(utf8("new"));
  });
});

test("refuses to open redacted data", async () => {
  server.handlers.unshift(({ pathname }) =>
    pathname === "/api/znodes"
      ? {
          path: "/a",
          exists: true,
          kind: "persistent",
          redacted: true,
          length: 3,
          stat: stat({ version: 3, mzxid: "0x10" }),
        }
      : undefined,
  );
  expect(await session.open()).toBe(false);
  expect(session.problem?.message).toBe("The data of this znode is redacted.");
});

describe("a deleted znode", () => {
  test("cannot be opened", async () => {
    storedZnode = null;
    expect(await session.open()).toBe(false);
    expect(session.problem?.code).toBe("no-znode");
  });

  test("is detected from the topic, until the topic reports that it exists again", async () => {
    await openZnode({ text: "old", version: 3, mzxid: "0x10" });
    session.handleUpdate(DELETION_UPDATE, NOW);
    expect(session.isDeleted).toBe(true);
    session.handleUpdate(topicUpdate({ version: 3, mzxid: "0x10" }), NOW);
    expect(session.isDeleted).toBe(false);
  });

  test("is detected from a failed save, and can be re-created", async () => {
    await openZnode();
    respondToWrite = () => [404, { problem: { code: "no-znode", message: "The znode does not exist.", hint: "" } }];
    await session.save(utf8("new"));
    expect(session.isDeleted).toBe(true);
    respondToWrite = () => ({ result: "ok", path: "/a", stat: stat({ version: 0, mzxid: "0x50" }) });
    await session.recreate(utf8("new"));
    expect(writes().at(-1)).toMatchObject({
      method: "POST",
      pathname: "/api/znodes",
      body: { path: "/a", kind: "persistent", parents: true, data: { value: btoa("new") } },
    });
    expect([session.phase, session.base?.version]).toEqual(["saved", 0]);
  });

  // The "•••" replaces a digest that the user may not see, so that ACL cannot be reproduced.
  test.each([
    { scheme: "ip", id: "10.0.0.1", keepsAcl: true },
    { scheme: "digest", id: "bob:•••", keepsAcl: false },
  ])("is re-created with its ACL unless that has masked digests: $scheme", async ({ scheme, id, keepsAcl }) => {
    const acl = [{ scheme, id, perms: "rw" }];
    // The session must send back only `scheme`, `id` and `perms`, and drop the response's extra `user` field.
    server.handlers.unshift(({ method }) =>
      method === "GET"
        ? { exists: true, data: "", stat: stat({ version: 3, mzxid: "0x10" }), acl: [{ ...acl[0], user: "" }] }
        : undefined,
    );
    await session.open();
    session.handleUpdate(DELETION_UPDATE, NOW);
    await session.recreate(utf8("new"));
    expect((writes().at(-1)!.body as { acl?: object }).acl).toEqual(keepsAcl ? acl : undefined);
  });

  test("discards a pending conflict", async () => {
    await openZnode();
    storedZnode = { text: "theirs", version: 4, mzxid: "0x20" };
    await session.loadConflict();
    expect(session.conflict?.version).toBe(4);
    session.handleUpdate(DELETION_UPDATE, NOW);
    expect([session.isDeleted, session.conflict, session.remoteChange]).toEqual([true, null, null]);
  });

  test("becomes a conflict if another client re-creates it first", async () => {
    await openZnode();
    session.handleUpdate(DELETION_UPDATE, NOW);
    storedZnode = { text: "theirs", version: 0, mzxid: "0x60" };
    respondToWrite = () => [409, { problem: { code: "exists", message: "The znode already exists.", hint: "" } }];
    await session.recreate(utf8("new"));
    expect([session.isDeleted, session.conflict?.version]).toEqual([false, 0]);
  });
});
