// Tests how `App` keeps the page, the selection and presentation mode.
// `startApp` opens the overview of a live lab with two client processes, atlas and boreas.
import { beforeEach, describe, expect, it } from "vitest";
import { App, type AppOptions } from "../../src/app/app";
import { startApp } from "./app_fixture";

describe("the selection", () => {
  it("keeps the selection in the URL", () => {
    const { app } = startApp();
    app.dispatch({ type: "select", selection: { kind: "node", id: "boreas" } });
    expect(location.search).toBe("?node=boreas");
    app.dispatch({ type: "escape" });
    expect(location.search).toBe("");
  });

  it("closes the inspector on another page, and returns to the last znode on the Znodes page", () => {
    const { app } = startApp();
    const znode = { kind: "znode", path: "/config" } as const;
    app.dispatch({ type: "select", selection: znode });
    app.dispatch({ type: "select", selection: { kind: "node", id: "atlas" } });
    app.dispatch({ type: "navigate", page: "servers" });
    expect(app.view().selection).toBeNull();
    app.dispatch({ type: "navigate", page: "znodes" });
    expect(app.view().selection).toEqual(znode);
  });
});

describe("presentation mode", () => {
  beforeEach(() => sessionStorage.clear());

  /** Simulates a reload in the same tab. */
  const reloadApp = (options: AppOptions): App => {
    const reloadedApp = new App(options);
    reloadedApp.start();
    return reloadedApp;
  };

  it("keeps the mode across a reload until it is turned off", () => {
    const { app, options } = startApp();
    app.dispatch({ type: "toggle-presentation" });
    expect(reloadApp(options).view().presentationMode).toBe(true);
    app.dispatch({ type: "toggle-presentation" });
    expect(reloadApp(options).view().presentationMode).toBe(false);
    // The mode applies only to the overview, but outlasts a visit to another page.
    app.dispatch({ type: "toggle-presentation" });
    app.dispatch({ type: "navigate", page: "znodes" });
    expect(app.view().presentationMode).toBe(false);
    app.dispatch({ type: "navigate", page: "overview" });
    expect(app.view().presentationMode).toBe(true);
  });

  it("clears the selection on Escape, and then leaves the mode", () => {
    const { app } = startApp();
    app.dispatch({ type: "toggle-presentation" });
    app.dispatch({ type: "select", selection: { kind: "node", id: "atlas" } });
    app.dispatch({ type: "escape" });
    expect(app.view()).toMatchObject({ presentationMode: true, selection: null });
    app.dispatch({ type: "escape" });
    expect(app.view().presentationMode).toBe(false);
  });
});
