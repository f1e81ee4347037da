import { html } from "lit";
import { expect, it } from "vitest";
import "../../../src/features/applications/application_page";
import type { Group } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

const member = (name: string, session = name) => ({ path: `/app/${name}`, label: name, session });

async function show(fields: Partial<Group>, view: Partial<ViewState> = {}) {
  const group: Group = { path: "/app", kind: "membership", layout: "kazoo Party", members: [member("a")], ...fields };
  const page = await mount(html`<zs-application-page></zs-application-page>`, {
    view: { groups: { groups: { "/app": group } }, group: "/app", ...view },
  });
  return { hasDiagram: page.texts("zs-diagram").length > 0, listed: page.texts(".application-members b") };
}

it("lists only the members that the diagram lacks", async () => {
  const members = [member("a"), member("persistent", ""), member("same-session", "a")];
  expect(await show({ members, missing_members: [{ name: "gone" }] })).toEqual({
    hasDiagram: true,
    listed: ["gone", "persistent", "same-session"],
  });
});

it("lists the members instead of drawing too many", async () => {
  const names = Array.from({ length: 30 }, (_, index) => `m${index}`);
  expect(await show({ has_member_table: true, members: names.map((name) => member(name)) })).toEqual({
    hasDiagram: false,
    listed: names,
  });
});

it("does not show another application's diagram during time travel", async () => {
  expect(await show({}, { playback: { playing: false, liveStatus: null } })).toEqual({
    hasDiagram: false,
    listed: ["a"],
  });
});

it("lists a registry's members instead of drawing them, one page at a time", async () => {
  expect(await show({ kind: "registry" })).toEqual({ hasDiagram: false, listed: ["a"] });
  const members = Array.from({ length: 50 }, (_, index) => member(`m${index}`));
  expect((await show({ kind: "registry", members })).listed).toHaveLength(40);
});

it("shows the first problem, and counts the others", async () => {
  const problems = ["A is down.", "B is down.", "C is down."].map((message) => ({ message, remedy: "" }));
  const group: Group = { path: "/app", kind: "registry", layout: "Dubbo", members: [], state: "critical", problems };
  const view = { groups: { groups: { "/app": group } }, group: "/app" };
  const page = await mount(html`<zs-application-page></zs-application-page>`, { view });
  expect(page.text("header .explanation")).toBe("A is down; and 2 more problems.");
});
