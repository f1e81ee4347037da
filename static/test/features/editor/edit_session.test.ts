// Tests how an `EditSession` opens and saves the data of the znode /a. Its `base` is the version that the edit started
// from, and `conflict` is a newer version by another client, which the user must review.
//
// The fake server returns `server.znode` for reads and `server.writeResponse` for writes, unless a function at the
// front of `server.handlers` returns a response first.
import { describe, expect, test, vi } from "vitest";
import { createSession, openSession, stat, utf8, versionConflict } from "./edit_session_fixture";

describe("saving", () => {
  test("sends the version that was opened", async () => {
    const { server, session } = createSession();
    server.znode = { text: "old", version: 3, mzxid: "0x10" };
    expect(await session.open()).toBe(true);
    server.writeResponse = { result: "ok", path: "/a", stat: stat({ version: 4, mzxid: "0x11" }), zxid: "0x11" };
    await session.save(utf8("new"));
    expect(server.writeRequests).toHaveLength(1);
    expect(server.writeRequests[0]).toMatchObject({
      method: "PUT",
      path: "/a",
      body: { data: { encoding: "base64", value: btoa("new") }, version: 3 },
    });
    expect(session.phase).toEqual("saved");
    expect(session.base?.version).toEqual(4);
  });

  test("reports a conflict if the version is stale", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    server.writeResponse = versionConflict({ text: "theirs", version: 5, mzxid: "0x20" });
    await session.save(utf8("new"));
    expect(session.phase).toBe("editing");
    expect(session.conflict).toMatchObject({ version: 5, mzxid: "0x20", data: utf8("theirs") });
  });

  test("overwrites only the reviewed version, so a further change conflicts again", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    server.writeResponse = versionConflict({ text: "theirs", version: 5, mzxid: "0x20" });
    await session.save(utf8("new"));
    server.writeResponse = versionConflict({ text: "others", version: 6, mzxid: "0x30" });
    await session.save(utf8("new"));
    // The first save is based on the opened version, and the second on the version of the first conflict.
    expect(server.writeRequests.map(({ body }) => (body as { version: number }).version)).toEqual([3, 5]);
    expect(session.conflict?.version).toBe(6);
    server.writeResponse = { result: "ok", stat: stat({ version: 7, mzxid: "0x40" }) };
    await session.save(utf8("new"));
    expect(server.writeRequests.length).toEqual(3);
    expect(session.phase).toEqual("saved");
  });

  test("uses an acknowledged conflict as the new base", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    server.writeResponse = versionConflict({ text: "theirs", version: 5, mzxid: "0x20" });
    await session.save(utf8("new"));
    expect(session.acknowledgeConflict()?.version).toBe(5);
    expect(session.conflict).toBeNull();
    expect(session.base?.version).toEqual(5);
  });
});

describe("failed saves", () => {
  test("reports a rejection and continues editing", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    server.writeResponse = [403, { problem: { code: "protected", message: "This path is protected.", hint: "" } }];
    await session.save(utf8("new"));
    expect(session.phase).toEqual("editing");
    expect(session.error?.code).toEqual("protected");
    // The user can try again, which sends a second request.
    await session.save(utf8("new"));
    expect(server.writeRequests).toHaveLength(2);
  });

  test("reports an unknown outcome after a network error, does not retry, and can load the stored data", async () => {
    const { server, session } = await openSession({ text: "old", version: 3, mzxid: "0x10" });
    let writeCount = 0;
    server.handlers.unshift(({ method }) => {
      if (method !== "PUT") return undefined;
      writeCount += 1;
      throw new TypeError("network");
    });
    await session.save(utf8("new"));
    await vi.advanceTimersByTimeAsync(60_000);
    expect(session.unknownSave).not.toBeNull();
    expect(writeCount).toBe(1);

    // The write did arrive. The session cannot identify the writer of version 4, so it presents that version as a conflict.
    server.znode = { text: "new", version: 4, mzxid: "0x11" };
    await session.loadConflict();
    expect(session.conflict?.data).toEqual(utf8("new"));
  });
});

test("refuses to open redacted data", async () => {
  const { server, session } = createSession();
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
  expect(session.error?.message).toBe("The data of this znode is redacted.");
});
