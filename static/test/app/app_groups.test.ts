// A group is a set of clients that coordinate through one znode, such as an election. The diagram shows the main
// group, which is /election in these tests, unless the user opens another.
import { describe, expect, it } from "vitest";
import { diagramOf, startApp } from "./app_fixture";

/** Builds the value of the "groups" topic, with an election at each path. */
function groupsAt(...paths: string[]) {
  const election = { kind: "election", layout: "course", members: [], leader: "" };
  return { groups: Object.fromEntries(paths.map((path) => [path, { ...election, path }])) };
}

// The topic "diagram" is that of the main group. For any other group, it is "diagram?group=PATH".
describe("the open group", () => {
  it("determines which diagram the app subscribes to", () => {
    const { app, backend } = startApp();
    app.dispatch({ type: "open-group", path: "/app/lock" });
    expect(backend.topicRequests.slice(-2)).toEqual(["unsubscribe diagram", "subscribe diagram?group=%2Fapp%2Flock"]);
    expect(app.view().diagram, "the new diagram has not arrived yet").toBeNull();
  });

  it("falls back to the main group when it is deleted", () => {
    const { app, backend, services } = startApp();
    backend.sendSnapshot("status", { ...app.view().status!, lab: true }, { seq: 2 });
    backend.sendSnapshot("groups", groupsAt("/election", "/election_herd"));
    app.dispatch({ type: "open-group", path: "/election_herd" });
    expect(backend.topicRequests.at(-1)).toBe("subscribe diagram?group=%2Felection_herd");
    const emptyDiagram = diagramOf();
    backend.sendSnapshot("diagram?group=%2Felection_herd", { ...emptyDiagram, group: "/election_herd" });

    // The open group disappears from the list of groups.
    backend.sendSnapshot("groups", groupsAt("/election"));
    expect(backend.topicRequests.at(-1)).toBe("subscribe diagram");
    expect(services.toasts.items.at(-1)).toMatchObject({ title: "/election_herd no longer exists." });

    const mainGroupDiagram = { ...diagramOf("atlas", "boreas"), group: "/election" };
    backend.sendSnapshot("diagram", mainGroupDiagram);
    expect(app.view().diagram?.group).toBe("/election");
    expect(location.search).toBe("");
  });

  it.each([
    [[{ subject: "/services/shop", incident: "abc" }], "/health?incident=abc"],
    [[{ subject: "/dubbo", subject_name: "shop", incident: "abc" }], "/health?incident=abc"],
    [[{ subject: "/other/dubbo", subject_name: "shop", incident: "abc" }], "/activity?path=%2Fservices%2Fshop"],
  ])("leads to its incident or its events when it is deleted outside the lab", (problems, url) => {
    const { app, backend } = startApp();
    backend.sendSnapshot("status", { ...app.view().status!, lab: false }, { seq: 2 });
    backend.sendSnapshot("groups", groupsAt("/services/cart", "/services/shop"));
    app.dispatch({ type: "open-group", path: "/services/shop" });
    backend.sendSnapshot("groups", groupsAt("/services/cart"));
    backend.sendSnapshot("health", { status: "warning", problems } as never);
    expect(location.pathname + location.search).toBe(url);
  });

  it("is written to the URL and restored from it", () => {
    const { app, backend } = startApp();
    backend.sendSnapshot("groups", groupsAt("/election", "/service_registry"));
    app.dispatch({ type: "open-group", path: "/service_registry" });
    expect(location.search).toBe("?group=%2Fservice_registry");
    app.dispatch({ type: "select", selection: { kind: "server", id: "1" } });
    expect(location.search).toBe("?group=%2Fservice_registry&server=1");
    // The router calls `openRoute` when the URL changes, such as on Back and Forward.
    app.openRoute({ page: "overview", selection: null }); // A route without `group` means the main group.
    expect(backend.topicRequests.at(-1)).toBe("subscribe diagram");
    app.openRoute({ page: "overview", selection: null, group: "/service_registry" });
    expect(backend.topicRequests.at(-1)).toBe("subscribe diagram?group=%2Fservice_registry");
  });
});
