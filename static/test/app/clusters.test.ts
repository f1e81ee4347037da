// Tests the support for several clusters. The "twelve" sample only fills in the rest of the view.
import { render } from "lit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { sample } from "../../gallery/samples";
import { clusterUrl, otherClusterUrl, stripClusterBasePath } from "../../src/api/urls";
import { ApiClient } from "../../src/api/client";
import { QuestionDialog } from "../../src/features/classroom/question_dialog";
import { mountDialog } from "../support/mount";
import { listClusters } from "../../src/live/connection_monitor";
import { renderClusterSwitcher } from "../../src/app/cluster_switcher";
import { parseRoute, formatRoute } from "../../src/app/route";
import type { Heartbeat, Hello } from "../../src/live/protocol";

/** The first frame of a WebSocket connection. It lists all clusters, and `name` is the current one. */
const hello: Hello = {
  type: "hello",
  run: "r",
  cluster: "Production",
  at: 0,
  name: "prod",
  clusters: [
    { name: "prod", title: "Production", label: "production" },
    { name: "test-1", title: "<b>Test</b>" },
    { name: "old", title: "Old" },
  ],
};
/** A periodic frame with the state of each cluster. "old" has no state yet, so it counts as connecting. */
const heartbeat: Heartbeat = { type: "heartbeat", at: 0, states: { prod: "live", "test-1": "no-quorum" } };
const renderSwitcher = (clusters = listClusters(hello, heartbeat), page: "overview" | "znodes" = "overview") => {
  const root = document.createElement("div");
  document.body.replaceChildren(root);
  render(renderClusterSwitcher({ ...sample("twelve"), clusters, page }), root);
  return root;
};

describe("the cluster switcher", () => {
  it("combines the clusters in the hello frame with their states in the heartbeat frame", () => {
    expect(listClusters(hello, heartbeat).map(({ name, state, isCurrent }) => [name, state, isCurrent])).toEqual([
      ["prod", "LIVE", true],
      ["test-1", "NO QUORUM", false],
      ["old", "CONNECTING", false],
    ]);
    expect(listClusters(hello, null).every(({ state }) => state === "CONNECTING")).toBe(true);
    expect(listClusters({ ...hello, clusters: [] }, heartbeat)).toEqual([]);
  });

  it("has no menu for a single cluster", () => {
    // The list of clusters is empty if there is only one.
    expect(renderSwitcher([]).querySelector("details, a")).toBeNull();
    expect(renderSwitcher([]).querySelector(".cluster b")?.textContent).toBe(sample("twelve").status?.cluster);
  });

  it("links to the same page of each cluster and shows its state", () => {
    const links = [...renderSwitcher(listClusters(hello, heartbeat), "znodes").querySelectorAll("nav a")];
    expect(links.map((link) => link.getAttribute("href"))).toEqual([
      "/c/prod/znodes",
      "/c/test-1/znodes",
      "/c/old/znodes",
      "/clusters",
    ]);
    expect(links.map((link) => link.getAttribute("aria-current"))).toEqual(["true", null, null, null]);
    // The title is escaped, so its tags appear as text. The state follows in a separate element.
    expect(links[1]?.textContent?.replace(/\s+/g, " ").trim()).toBe("<b>Test</b>NO QUORUM");
  });

  it("summarizes the states of the two other clusters, as icons and for screen readers", () => {
    expect(renderSwitcher().querySelectorAll(".other-clusters .status-icon")).toHaveLength(2);
    expect(renderSwitcher().querySelector(".visually-hidden")?.textContent?.replace(/\s+/g, " ").trim()).toBe(
      "Other clusters: <b>Test</b> NO QUORUM, Old CONNECTING",
    );
  });

  it("closes on Escape or when the focus leaves it", () => {
    const details = renderSwitcher().querySelector("details") as HTMLDetailsElement;
    details.open = true;
    details
      .querySelector("a")
      ?.dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", bubbles: true, cancelable: true }));
    expect(details.open).toBe(false);
    expect(document.activeElement).toBe(details.querySelector("summary"));
    details.open = true;
    details
      .querySelector("a")
      ?.dispatchEvent(new FocusEvent("focusout", { relatedTarget: details.querySelector("summary"), bubbles: true }));
    // The focus moved within the switcher, so the switcher stays open.
    expect(details.open).toBe(true);
    details
      .querySelector("a")
      ?.dispatchEvent(new FocusEvent("focusout", { relatedTarget: document.body, bubbles: true }));
    expect(details.open).toBe(false);
  });
});

describe("cluster URLs", () => {
  beforeEach(() => {
    const root = document.createElement("div");
    root.id = "app";
    // The server passes the current cluster's URL prefix in this attribute.
    root.dataset["base"] = "/c/prod";
    document.body.replaceChildren(root);
  });
  afterEach(() => document.body.replaceChildren());

  it("are under the cluster's prefix", () => {
    expect(clusterUrl("/api/me")).toBe("/c/prod/api/me");
    expect([
      stripClusterBasePath("/c/prod/znodes"),
      stripClusterBasePath("/c/prod/"),
      stripClusterBasePath("/znodes"),
      stripClusterBasePath("/c/production/znodes"),
    ]).toEqual(["/znodes", "/", "/znodes", "/c/production/znodes"]);
  });

  it("include the site's base path, and are also recognized without it", () => {
    // A reverse proxy serves the site under /zoo. A user who bypasses the proxy with a tunnel has URLs without /zoo.
    document.documentElement.dataset["home"] = "/zoo";
    document.querySelector<HTMLElement>("#app")!.dataset["base"] = "/zoo/c/prod";
    expect([clusterUrl("/api/me"), otherClusterUrl("old", "/znodes")]).toEqual([
      "/zoo/c/prod/api/me",
      "/zoo/c/old/znodes",
    ]);
    expect([
      stripClusterBasePath("/zoo/c/prod/znodes"),
      stripClusterBasePath("/c/prod/znodes"),
      stripClusterBasePath("/zoo/znodes"),
    ]).toEqual(["/znodes", "/znodes", "/zoo/znodes"]);
    delete document.documentElement.dataset["home"];
  });

  it("are used by the router", () => {
    const route = { page: "znodes", selection: { kind: "znode", path: "/a" } } as const;
    expect(formatRoute(route)).toBe("/c/prod/znodes?znode=%2Fa");
    expect(parseRoute(new URL(formatRoute(route), "http://zoo.test"))).toEqual(route);
    expect(formatRoute({ page: "overview", selection: null })).toBe("/c/prod/");
  });

  it("are used for requests", async () => {
    const requestedUrls: string[] = [];
    const fetcher = (url: string) => {
      requestedUrls.push(url);
      return Promise.resolve(new Response("{}"));
    };
    const onBusyChange = () => {};
    await new ApiClient(onBusyChange, fetcher as typeof fetch).run("node.kill", "node-1");
    expect(requestedUrls).toEqual(["/c/prod/api/nodes/node-1/kill"]);
  });
});

describe("a dialog", () => {
  it("names the cluster only if there are several", async () => {
    const view = { clusters: listClusters(hello, heartbeat), label: "production" };
    const page = await mountDialog(new QuestionDialog(), { view });
    // The cluster's title and its label are adjacent elements.
    expect(page.text(".dialog-cluster")).toBe("Production" + "production");
    await page.setView({ clusters: [] });
    expect(page.texts(".dialog-cluster")).toEqual([]);
  });
});
