import { html } from "lit";
import { expect, it } from "vitest";
import { FakeApi } from "../../../gallery/fake_api";
import { EVENTS } from "../../../gallery/health";
import "../../../src/features/events";
import { mount } from "../../support/mount";

const FEED = html`<zs-event-feed></zs-event-feed>`;
const topics = { events: { events: EVENTS, has_more: true } };

it("shows each event's text unchanged, with a link to its subject", async () => {
  const page = await mount(FEED, { topics });
  expect(page.texts(".events p")[1]).toBe(`${EVENTS[1]!.message} Server`);
  expect(page.texts(".events .text-link")).toEqual(["History", "Server", "Server", "Incident", "Server"]);
  expect(page.find("[data-kind=problem-started] a").getAttribute("href")).toBe("/health?incident=1");
});

it("shows the interval of an event whose time is not known to the second", async () => {
  const page = await mount(FEED, { topics });
  // Only the first event has an interval of more than a second.
  expect(page.texts(".events small")).toEqual([expect.stringMatching(/^Between \d\d:\d\d:\d\d and \d\d:\d\d:\d\d$/)]);
});

it("previews the latest event that is not a burst", async () => {
  const page = await mount(html`<zs-event-feed latestOnly></zs-event-feed>`, { topics });
  expect(page.find(".latest-event li").dataset["kind"]).toBe("server-serving");
});

it("loads the events that the feed omits, and then older ones, without duplicates", async () => {
  const [newest, second] = EVENTS;
  const omitted = { ...newest!, id: "omitted", at: newest!.at - 1 };
  const oldest = { ...newest!, id: "oldest", at: 1 };
  const server = new FakeApi();
  server.handlers.push(({ query }) =>
    query.has("to") ? { events: [second, oldest] } : { events: [newest, omitted, second], has_more: true },
  );
  const page = await mount(FEED, { topics, server });
  await page.click("Show more events");
  await page.click("Show more events");
  expect(server.requests.map(({ query }) => query.get("to"))).toEqual([null, String(second!.at)]);
  expect(page.texts(".events li")).toHaveLength(EVENTS.length + 2);
  expect(page.text()).not.toContain("Show more events");
});
