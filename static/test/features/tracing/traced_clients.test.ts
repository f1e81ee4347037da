// Clients can connect through a tracing proxy, which records their requests. Each client then gets a verdict on whether
// it implements leader election correctly.
import { html } from "lit";
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import "../../../src/features/tracing";
import type { Tracing } from "../../../src/live/protocol";
import { mount } from "../../support/mount";

/** Returns the text of the panel. Null means that the tracing data has not arrived yet. */
async function renderText(tracing: Tracing | null): Promise<string> {
  const page = await mount(html`<zs-traced-clients></zs-traced-clients>`, { topics: tracing ? { tracing } : {} });
  return page.text();
}

it("shows the proxy address and the verdict and requests of each client", async () => {
  const steps = [
    { at: NOW, operation: "getChildren", path: "/election", watch: true },
    { at: NOW, operation: "getData", path: "/x", error: "NoNode" },
  ];
  const client = {
    session: "0x1",
    znodes: ["/election/c_0000000002"],
    watches: ["/election"],
    children: ["/election"],
    verdict: "wrong" as const,
    message: "Watches all children, which causes a herd effect.",
    group: "/election",
    position: 2,
    steps,
  };
  const text = await renderText({ address: "127.0.0.1:2181", clients: [client] });
  expect(text).toContain("client to 127.0.0.1:2181");
  expect(text).toContain(
    "c_0000000002 Watches all children, which causes a herd effect. 2nd in /election · session 0x1",
  );
  expect(text).toMatch(/getChildren \/election with watch.*getData \/x NoNode/);
});

it("explains how to start the proxy if it is not running", async () => {
  // The address is empty while the proxy is not running.
  expect(await renderText({ address: "", clients: [] })).toContain("zooscope trace");
});

it("shows a loading message until the data arrives", async () => {
  expect(await renderText(null)).toContain("Loading…");
});
