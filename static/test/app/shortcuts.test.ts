import { describe, expect, it } from "vitest";
import type { App } from "../../src/app/app";
import { getCommandForKey, getShortcutSections } from "../../src/app/shortcuts";
import { permissionsFromNames } from "../../src/live/permissions";
import { startApp } from "./app_fixture";

/** Returns the titles of the sections in the shortcuts dialog that list a key. */
function findSectionsListing(key: string, app: App): string[] {
  return getShortcutSections(app.view())
    .filter(({ shortcuts }) => shortcuts.some(({ keys }) => keys.join("+") === key))
    .map(({ title }) => title);
}

describe("keyboard shortcuts", () => {
  it("map keys to commands", () => {
    const { app } = startApp();
    const view = app.view();
    expect(getCommandForKey(" ", view)).toEqual({ type: "toggle-freeze" });
    expect(getCommandForKey("/", view)).toEqual({ type: "focus-search" });
    // "[" goes to the previous entry in the summary of events, but there are no entries yet.
    expect(getCommandForKey("[", view)).toBeNull();
    expect(getCommandForKey("?", view)).toEqual({ type: "open-dialog", name: "keys" });
    // "x" is not a shortcut.
    expect(getCommandForKey("x", view)).toBeNull();
  });

  it("do not freeze the view during the reset between two scenarios", () => {
    const { app, backend } = startApp();
    backend.sendHello({ role: "operator", permissions: [], lab: true });
    backend.sendSnapshot("scenario", { available: {}, order: [], current: { name: "kinds", state: "resetting" } });
    expect(getCommandForKey(" ", app.view())).toBeNull();
  });

  it("offer the projector view only in the lab", () => {
    const view = startApp().app.view();
    expect(getCommandForKey("p", view)).toEqual({ type: "toggle-presentation" });
    expect(getCommandForKey("p", { ...view, status: { ...view.status!, lab: false } })).toBeNull();
  });

  it("are listed only if the user has the permission", () => {
    const addNodeKey = "a";
    const { app, backend } = startApp();
    backend.sendHello({ role: "operator", permissions: ["node.add"] });
    expect(findSectionsListing(addNodeKey, app)).toHaveLength(1);
    backend.sendHello({ role: "viewer", permissions: [] });
    expect(findSectionsListing(addNodeKey, app)).toEqual([]);
    const keysThatChangeZnodes = ["Shift+N", "Shift+E", "Shift+M", "F2", "Del", "Insert"];
    for (const key of keysThatChangeZnodes) expect(findSectionsListing(key, app)).toEqual([]);
  });

  it("list the znode actions beside the type-ahead of the tree", () => {
    const moveKey = "Shift+M";
    const renameKey = "F2";
    const jumpToNameKeys = "a…z";
    const { app, services } = startApp();
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    expect(findSectionsListing(moveKey, app)).toEqual(["For the selected znode"]);
    expect(findSectionsListing(renameKey, app)).toEqual(["For the selected znode", "In the tree"]);
    expect(findSectionsListing(jumpToNameKeys, app)).toEqual(["In the tree"]);
  });

  it("list the edit key only once an editor is available", () => {
    const editKey = "Shift+E";
    const { app, services } = startApp();
    services.permissions.paths = permissionsFromNames(["znode.set", "subtree.move", "znode.create"]);
    expect(findSectionsListing(editKey, app)).toEqual([]);
    // `editor.open` is null until a data editor is installed.
    services.editor.open = () => {};
    expect(findSectionsListing(editKey, app)).toEqual(["For the selected znode"]);
  });
});
