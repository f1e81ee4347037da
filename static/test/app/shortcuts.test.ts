import { describe, expect, it } from "vitest";
import type { App } from "../../src/app/app";
import { getCommandForKey, getShortcutSections } from "../../src/app/shortcuts";
import { permissionsFromNames } from "../../src/live/permissions";
import { startApp } from "./app_fixture";

describe("keyboard shortcuts", () => {
  it("map keys to commands", () => {
    const { app } = startApp();
    const view = app.view();
    expect(getCommandForKey(" ", view)).toEqual({ type: "toggle-pause" });
    expect(getCommandForKey("/", view)).toEqual({ type: "focus-search" });
    // "[" goes to the previous entry in the summary of events, but there are no entries yet.
    expect(getCommandForKey("[", view)).toBeNull();
    expect(getCommandForKey("?", view)).toEqual({ type: "open-dialog", name: "keys" });
    expect(getCommandForKey("x", view)).toBeNull();
  });

  it("are listed only if the user can use them", () => {
    const { app, backend } = startApp();
    const listed = (): string[] =>
      getShortcutSections(app.view()).flatMap(({ shortcuts }) => shortcuts.map((item) => item.keys[0] ?? ""));
    // "a" adds a node.
    expect(listed()).toContain("a");
    backend.sendHello({ role: "viewer", permissions: [] });
    expect(listed()).not.toContain("a");
    // These keys change znodes.
    for (const key of ["n", "e", "m", "F2", "Del", "Insert"]) expect(listed()).not.toContain(key);
  });

  /** Returns the titles of the sections of the shortcut list that include a key. */
  const getSectionTitles = (app: App, key: string) =>
    getShortcutSections(app.view())
      .filter(({ shortcuts }) => shortcuts.some((item) => item.keys[0] === key))
      .map(({ title }) => title);

  it("do not list letter keys as znode actions in the tree", () => {
    const { app, services } = startApp();
    // In the tree, typing letters ("a…z") jumps to a name. So "m" (move) does not work there, but F2 does.
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    expect(getSectionTitles(app, "m")).toEqual(["For the selected znode"]);
    expect(getSectionTitles(app, "F2")).toEqual(["For the selected znode", "In the tree"]);
    expect(getSectionTitles(app, "a…z")).toEqual(["In the tree"]);
  });

  it("list the edit key only once an editor is available", () => {
    const { app, services } = startApp();
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    expect(getSectionTitles(app, "e")).toEqual([]);
    services.editor.open = () => {};
    expect(getSectionTitles(app, "e")).toEqual(["For the selected znode"]);
  });
});
