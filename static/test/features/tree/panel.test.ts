// Tests the panel with the znode tree, which renders only the rows near the viewport.
//
// `fakeTree` supplies the data. Its `add` sets up a znode silently, while `create`, `write` and `remove` notify the
// panel. The panel subscribes to a parent's children in pages of 200, and `fakeTree.open` holds the subscribed topics.
// `page.advance(ms)` renders the panel while it advances the clock, by 300 ms by default.
import { html, render } from "lit";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { formatSequence, type FakeTree } from "../../../gallery/fake_tree";
import { ZNODE_PERMISSIONS } from "../../../gallery/fake_api";
import { permissionsFromNames } from "../../../src/live/permissions";
import { TreeHarness } from "./harness";

const ROW_HEIGHT_PX = 28;
/** When /wide is expanded, /config, /election, /wide and a toolbar for sorting and filtering precede its children. */
const LINES_BEFORE_WIDE_CHILDREN = 4;
/** The number of lines that are rendered above the viewport. */
const OVERSCAN_LINES = 12;

let page: TreeHarness;
let fakeTree: FakeTree;
let root: HTMLElement;

beforeEach(() => {
  page = new TreeHarness();
  fakeTree = page.tree;
  root = page.root;
  fakeTree.add("/election");
  for (let at = 0; at < 3; at += 1)
    fakeTree.add(`/election/c_${formatSequence(at)}`, {
      kind: "ephemeral",
      owner_name: `node-${at + 1}`,
      is_leader: at === 0,
    });
  fakeTree.add("/wide");
  for (let at = 0; at < 1000; at += 1) fakeTree.add(`/wide/n-${formatSequence(at)}`);
  fakeTree.add("/config", {}, '{"a":1}');
});

afterEach(() => {
  render(html``, root);
});

/** Returns the names of the rendered rows. */
const rows = (): string[] =>
  [...root.querySelectorAll(".row")]
    .map((row) => row.querySelector(".row-name")?.textContent?.trim() ?? "")
    .filter(Boolean);
const row = (name: string): HTMLElement => {
  const match = [...root.querySelectorAll<HTMLElement>(".row")].find(
    (element) => element.querySelector(".row-name")?.textContent?.trim() === name,
  );
  if (!match) throw new Error(`no row ${name} in ${rows().join(" ")}`);
  return match;
};
/** Returns the name of the child of /wide that has this sequence number. */
const wideChild = (number: number): string => `n-${formatSequence(number)}`;
const getScroller = (): HTMLElement => root.querySelector<HTMLElement>(".tree-rows")!;
function scrollTo(topPx: number): void {
  getScroller().scrollTop = topPx;
  getScroller().dispatchEvent(new Event("scroll"));
}
const press = (key: string): void => {
  root
    .querySelector("[role=tree]")
    ?.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
};
const toggle = (name: string): void => {
  row(name)
    .querySelector("[data-expander]")
    ?.dispatchEvent(new MouseEvent("click", { bubbles: true }));
};

test("expands a newly detected election automatically, but not again after the user collapses it", async () => {
  await page.render();
  await page.advance();
  expect(rows()).toEqual(["/config", "/election", "/wide"]);
  page.view = {
    ...page.view,
    groups: { groups: { "/election": { path: "/election", kind: "election", layout: "course", members: [] } } },
  };
  await page.advance();
  expect(rows()).toEqual(["/config", "/election", "c_0000000000", "c_0000000001", "c_0000000002", "/wide"]);
  toggle("/election");
  await page.advance();
  expect(rows()).toEqual(["/config", "/election", "/wide"]);
});

test("renders and subscribes to only the visible part of a parent with many children", async () => {
  await page.render();
  await page.advance();
  toggle("/wide");
  await page.advance();
  const renderedCount = root.querySelectorAll(".row").length;
  // The viewport is 600 px tall, which is about 21 rows. Some more are rendered beyond its edges.
  expect(renderedCount).toBeGreaterThan(20);
  expect(renderedCount).toBeLessThan(60);
  expect(row("n-0000000000").getAttribute("aria-setsize")).toBe("1000");
  expect(row("/wide").querySelector(".row-info")!.textContent).toBe("1,000 children");
  const lineCount = LINES_BEFORE_WIDE_CHILDREN + 1000;
  expect(root.querySelector<HTMLElement>(".tree-canvas")?.style.height).toBe(`${lineCount * ROW_HEIGHT_PX}px`);
  scrollTo(700 * ROW_HEIGHT_PX);
  // A "waiting" row is a placeholder for a znode that has not loaded.
  expect(root.querySelectorAll(".row.waiting").length).toBeGreaterThan(0);
  await page.advance();
  expect(root.querySelectorAll(".row.waiting").length).toBe(0);
  expect(row("n-0000000710").getAttribute("aria-posinset")).toBe("711");
  // A page is unsubscribed 1.5 s after it leaves the viewport.
  await page.advance(4000);
  const open = [...fakeTree.open].filter((topic) => topic.includes("wide"));
  expect(open).toEqual(["children?path=%2Fwide&offset=600&limit=200"]);
});

test("keeps the visible rows in place while children are inserted above", async () => {
  await page.render();
  await page.advance(1000);
  toggle("/wide");
  await page.advance(1000);
  scrollTo(30 * ROW_HEIGHT_PX);
  await page.advance();
  const trackedName = wideChild(40);
  const getScreenY = (): number => {
    const translateY = Number(/translateY\((-?[\d.]+)px\)/.exec(row(trackedName).style.transform)?.[1]);
    return translateY - getScroller().scrollTop;
  };
  const before = getScreenY();
  const moved: number[] = [];
  // The tree first compensates for an insertion by shifting its rows. Once per second, it replaces that shift with a
  // change of the scroll position. This loop takes 2.1 s, so it covers both mechanisms.
  for (let at = 0; at < 300; at += 1) {
    fakeTree.create(`/wide/n-${formatSequence(3)}-${at}`);
    vi.advanceTimersByTime(7);
    if (getScreenY() !== before) moved.push(getScreenY() - before);
  }
  expect(moved).toEqual([]);
  expect(getScroller().scrollTop, "the scroll position must have followed the insertions").toBeGreaterThan(
    100 * ROW_HEIGHT_PX,
  );
});

test("rows follow the scroll distance exactly when frames are slow and children are inserted above", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance(1000);
  // Each step is longer than the viewport, and each frame takes 300 ms.
  const linesPerStep = 25;
  for (let step = 1; step <= 6; step += 1) {
    const scrollTop = step * linesPerStep * ROW_HEIGHT_PX;
    scrollTo(scrollTop);
    for (let at = 0; at < 10; at += 1) fakeTree.create(`/wide/a-${step}-${at}`);
    vi.advanceTimersByTime(300);
    expect(getScroller().scrollTop).toBe(scrollTop);
    // The row at the top is the one that would be there without insertions.
    const topRow = row(wideChild(step * linesPerStep - LINES_BEFORE_WIDE_CHILDREN));
    expect(topRow.style.transform).toBe(`translateY(${scrollTop}px)`);
  }
  // Once scrolling has stopped, the scroll position is corrected for the 60 inserted children.
  vi.advanceTimersByTime(2000);
  expect(getScroller().scrollTop).toBe((6 * linesPerStep + 60) * ROW_HEIGHT_PX);
});

test("subscribes at once on expansion, and renders only rows that scroll into view", async () => {
  await page.render();
  await page.advance(1000);
  toggle("/wide");
  expect([...fakeTree.open].some((topic) => topic.startsWith("children?path=%2Fwide&"))).toBe(true);
  await page.advance();
  const scroll = (line: number) => {
    scrollTo(line * ROW_HEIGHT_PX);
    return rows();
  };
  const first = scroll(60);
  expect(first[0]).toBe(wideChild(60 - OVERSCAN_LINES - LINES_BEFORE_WIDE_CHILDREN));
  // Scrolling by four lines stays within the rows that are already rendered.
  expect(scroll(64)).toEqual(first);
  expect(scroll(72)[0]).toBe(wideChild(72 - OVERSCAN_LINES - LINES_BEFORE_WIDE_CHILDREN));
  // The new child sorts first, so the child with the number 72 moves from position 73 to 74.
  fakeTree.create("/wide/a");
  await page.advance();
  expect(rows()).toHaveLength(first.length);
  expect(row(wideChild(72)).getAttribute("aria-posinset")).toBe("74");
});

test("throttles data changes while scrolling, and shows the latest one afterwards", async () => {
  await page.render();
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  const displayedTexts = new Set<string | null>();
  // In each frame, scroll by one pixel and make the data one byte longer. The row displays the size of the data.
  for (let at = 0; at < 60; at += 1) {
    scrollTo(100 * ROW_HEIGHT_PX + (at % 2));
    fakeTree.write(`/wide/n-${formatSequence(100)}`, "x".repeat(at));
    vi.advanceTimersByTime(17);
    displayedTexts.add(row(wideChild(100)).textContent);
  }
  // The loop takes about a second, and changes are applied every 250 ms while scrolling.
  expect(displayedTexts.size).toBeGreaterThan(3);
  expect(displayedTexts.size).toBeLessThan(7);
  vi.advanceTimersByTime(400);
  expect(row(wideChild(100)).textContent).toContain("59 B");
});

test("fast scrolling applies changes less often, and unsubscribes from the pages that it has passed", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  const countPages = (): number => [...fakeTree.open].filter((topic) => topic.includes("path=%2Fwide&")).length;
  const heights = new Set<string>();
  // Two seconds at 4,000 px/s.
  for (let frame = 1; frame <= 40; frame += 1) {
    scrollTo(frame * 200);
    fakeTree.create(`/wide/z-${frame}`);
    vi.advanceTimersByTime(50);
    heights.add(root.querySelector<HTMLElement>(".tree-canvas")!.style.height);
    expect(root.querySelector(".row.waiting")).toBeNull();
  }
  // Each applied update changes the height. The 40 changes must be combined into a few updates.
  expect(heights.size).toBeLessThan(7);
  expect(countPages()).toBeLessThan(4);
  expect([...fakeTree.open].filter((topic) => /%2Fwide&.*offset=0\b/.test(topic))).toEqual([]);
  vi.advanceTimersByTime(400);
  // This row is visible at the final position. All 40 new children are now counted.
  expect(row(wideChild(290)).getAttribute("aria-setsize")).toBe("1040");
});

test("does not fade highlights while scrolling, and catches up afterwards", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  const name = wideChild(2);
  fakeTree.write(`/wide/${name}`, "x");
  await page.advance(100);
  // `--age` is the number of seconds since the change. The highlight fades as it grows.
  const getAge = (): number => Number(row(name).style.getPropertyValue("--age"));
  const initialAge = getAge();
  // Scroll for 3 s.
  for (let step = 1; step <= 30; step += 1) {
    scrollTo(step);
    await page.advance(100);
  }
  expect(getAge()).toBe(initialAge);
  await page.advance(1200);
  expect(getAge()).toBeGreaterThanOrEqual(initialAge + 3);
});

test("keeps the height of the row container when one child is added", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  // The canvas is as tall as all lines. `.tree-block` contains the rows. Resizing it is slow, so its height is rounded
  // down to a multiple of eight lines.
  const getHeights = (): string[] =>
    [".tree-canvas", ".tree-block"].map((selector) => root.querySelector<HTMLElement>(selector)!.style.height);
  expect(getHeights()).toEqual([`${1004 * ROW_HEIGHT_PX}px`, `${1000 * ROW_HEIGHT_PX}px`]);
  fakeTree.create("/wide/new");
  await page.advance();
  expect(getHeights()).toEqual([`${1005 * ROW_HEIGHT_PX}px`, `${1000 * ROW_HEIGHT_PX}px`]);
});

test("does not render for unrelated view changes", async () => {
  await page.advance(1100);
  const renders = ["zs-tree-panel", "zs-tree-search"].map((name) =>
    vi.spyOn(root.querySelector<HTMLElement & { render(): unknown }>(name)!, "render"),
  );
  const { layout } = page.services.tree;
  page.view = { ...page.view, viewers: 7, diagram: { ...page.view.diagram! } };
  await page.advance();
  for (const spy of renders) expect(spy).not.toHaveBeenCalled();
  expect(page.services.tree.layout).toBe(layout);
});

test("sorts and filters the children of a parent with many children", async () => {
  await page.render();
  await page.advance();
  toggle("/wide");
  await page.advance();
  const select = root.querySelector<HTMLSelectElement>(".tree-tools select")!;
  select.value = "newest";
  select.dispatchEvent(new Event("change", { bubbles: true }));
  await page.advance();
  // The first three rows are /config, /election and /wide.
  expect(rows()[3]).toBe("n-0000000999");
  const input = root.querySelector<HTMLInputElement>(".tree-tools input")!;
  input.value = "77";
  input.dispatchEvent(new Event("input", { bubbles: true }));
  await page.advance(600);
  expect(rows().slice(3)).toEqual([
    "n-0000000977",
    "n-0000000877",
    "n-0000000779",
    "n-0000000778",
    "n-0000000777",
    "n-0000000776",
    "n-0000000775",
    "n-0000000774",
    "n-0000000773",
    "n-0000000772",
    "n-0000000771",
    "n-0000000770",
    "n-0000000677",
    "n-0000000577",
    "n-0000000477",
    "n-0000000377",
    "n-0000000277",
    "n-0000000177",
    "n-0000000077",
  ]);
  input.value = "no such";
  input.dispatchEvent(new Event("input", { bubbles: true }));
  await page.advance(600);
  expect(root.querySelector(".row-note")?.textContent).toContain("No matching children");
});

test("marks created, changed and deleted znodes with a sign as well as a color", async () => {
  await page.render();
  await page.advance();
  toggle("/election");
  await page.advance();
  fakeTree.create(`/election/c_${formatSequence(3)}`, { kind: "ephemeral" });
  fakeTree.remove(`/election/c_${formatSequence(1)}`);
  fakeTree.write("/config", "{}");
  await page.advance();
  const signs = Object.fromEntries(
    [...root.querySelectorAll(".row")].map((element) => [
      element.querySelector(".row-name")?.textContent?.trim(),
      element.querySelector(".row-change")?.textContent ?? "",
    ]),
  );
  expect(signs).toMatchObject({ c_0000000003: "+", c_0000000001: "−", "/config": "~", c_0000000000: "" });
  expect(row("c_0000000001").className).toContain("deleted");
  expect(row("c_0000000001").getAttribute("aria-label")).toContain("deleted");
  expect(rows().indexOf("c_0000000001")).toBe(rows().indexOf("c_0000000000") + 1);
  await page.advance(12_000);
  // Signs and deleted rows disappear after 10 s.
  expect(rows()).not.toContain("c_0000000001");
  expect(row("c_0000000003").querySelector(".row-change")).toBeNull();
});

test("shows the summary's step numbers, also on deleted znodes", async () => {
  // The overview's summary describes an event in numbered steps ("marks"), and a step can refer to a znode.
  const mark = (n: number, path: string) => ({ n, at: 1, on: "znode" as const, ref: path, path });
  const entry = {
    id: "c1",
    at: 1,
    parts: [],
    marks: [mark(1, "/election/c_0000000000"), mark(2, `/election/c_${formatSequence(1)}`)],
  };
  page.view = { ...page.view, summary: { entries: { c1: entry }, order: ["c1"] } };
  fakeTree.remove(`/election/c_${formatSequence(1)}`);
  await page.render();
  await page.advance();
  toggle("/election");
  // A deleted row would normally disappear after 10 s.
  await page.advance(12_000);
  expect(row("c_0000000000").querySelector(".step-number")?.textContent).toBe("1");
  expect(row("c_0000000001").querySelector(".step-number")?.textContent).toBe("2");
  expect(row("c_0000000001").getAttribute("aria-label")).toContain("step 2 of the summary");
  page.view = { ...page.view, page: "znodes" };
  await page.advance(100);
  expect(root.querySelectorAll(".step-number"), "a page without the summary must not show its steps").toHaveLength(0);
});

test("supports keyboard navigation and type-ahead", async () => {
  await page.render();
  await page.advance();
  const tree = root.querySelector<HTMLElement>("[role=tree]")!;
  const active = (): string | undefined =>
    document
      .getElementById(tree.getAttribute("aria-activedescendant") ?? "")
      ?.querySelector(".row-name")
      ?.textContent?.trim();
  press("Home");
  expect(active()).toBe("/config");
  press("ArrowDown");
  press("ArrowRight");
  await page.advance();
  expect(row("/election").getAttribute("aria-expanded")).toBe("true");
  press("ArrowRight");
  expect(active()).toBe("c_0000000000");
  press("End");
  expect(active()).toBe("/wide");
  // A letter moves to the next name that starts with it, and wraps around at the end.
  press("c");
  expect(active()).toBe("/config");
  press("c");
  expect(active()).toBe("c_0000000000");
  press("ArrowLeft");
  expect(active()).toBe("/election");
  press("Enter");
  expect(page.view.selection).toEqual({ kind: "znode", path: "/election" });
  press("ArrowLeft");
  await page.advance();
  expect(rows()).toEqual(["/config", "/election", "/wide"]);
});

test("highlights the selected znode and the ephemeral znodes of the selected client process", async () => {
  await page.render();
  await page.advance();
  toggle("/election");
  const node = { ...page.view.diagram!.nodes["node-4"]!, ephemerals: ["/election/c_0000000002"] };
  page.view = {
    ...page.view,
    selection: { kind: "node", id: "node-4" },
    diagram: { ...page.view.diagram!, nodes: { "node-4": node } },
  };
  await page.advance();
  expect(row("c_0000000002").className).toContain("owned");
  page.view = { ...page.view, selection: { kind: "znode", path: "/config" } };
  await page.advance();
  expect(row("/config").getAttribute("aria-selected")).toBe("true");
});

test("labels rows whose data is redacted", async () => {
  fakeTree.add("/keys", { redacted: true }, "opensesame");
  fakeTree.add("/vault", { redacted: true });
  fakeTree.add("/vault/x", { redacted: true });
  await page.advance();
  expect(row("/keys").querySelector(".row-info")!.textContent).toBe("data hidden");
  expect(row("/keys").getAttribute("aria-label")).toContain("data redacted");
  // "1" is the number of children.
  expect(row("/vault").querySelector(".row-info")!.textContent).toBe("1 data hidden");
  expect(row("/config").querySelector(".row-info")!.textContent).not.toContain("data hidden");
});

/** Enters a path in the search field, submits it, and returns the resulting status message. */
async function goToPath(path: string): Promise<string> {
  const input = root.querySelector<HTMLInputElement>(".search-field input")!;
  input.value = path;
  input.dispatchEvent(new Event("input", { bubbles: true }));
  root.querySelector("form")!.dispatchEvent(new Event("submit", { bubbles: true, cancelable: true }));
  await page.advance(3_000);
  return root.querySelector(".search-field-status")!.textContent ?? "";
}

test("goes to an entered path under a parent with many children", async () => {
  await page.render();
  await page.advance();
  expect(await goToPath(`/wide/n-${formatSequence(876)}`)).toBe("");
  expect(page.view.selection).toEqual({ kind: "znode", path: `/wide/n-${formatSequence(876)}` });
  expect(row("n-0000000876").getAttribute("aria-selected")).toBe("true");
});

function getFilterInput(): HTMLInputElement {
  return root.querySelector<HTMLInputElement>(".tree-tools input")!;
}

/** Expands /wide and enters a filter for its children. */
async function filterWideParent(filter: string): Promise<void> {
  await page.render();
  await page.advance();
  toggle("/wide");
  await page.advance();
  getFilterInput().value = filter;
  getFilterInput().dispatchEvent(new Event("input", { bubbles: true }));
  await page.advance(600);
}

test.each([
  { filter: "77", remainingFilter: "" },
  { filter: "7", remainingFilter: "" }, // Like the first case, but with more than one page of matches.
  { filter: "9", remainingFilter: "9" },
])("going to child 990 clears the filter $filter only if it hides that child", async ({ filter, remainingFilter }) => {
  await filterWideParent(filter);
  void page.services.tree.finder.goTo(`/wide/${wideChild(990)}`);
  await page.advance(1000);
  expect(row(wideChild(990)).getAttribute("aria-selected")).toBe("true");
  expect(page.services.tree.getChildQuery("/wide").filter).toBe(remainingFilter);
});

test("keeps a filter that hides a selection made elsewhere, such as in the URL", async () => {
  await filterWideParent("7");
  void page.services.tree.finder.show(`/wide/${wideChild(990)}`);
  await page.advance(1000);
  expect(page.services.tree.getChildQuery("/wide").filter).toBe("7");
});

test("empties the filter field when going to a znode clears the filter", async () => {
  await filterWideParent("77");
  void page.services.tree.finder.goTo(`/wide/${wideChild(1)}`);
  await page.advance(1000);
  expect(getFilterInput().value).toBe("");
});

test("scrolls to a znode once its position among its siblings has loaded", async () => {
  await page.render();
  page.services.tree.reveal(`/wide/n-${formatSequence(90)}`);
  expect(root.querySelector(".row.active")).toBeNull();
  await page.advance(600);
  expect(root.querySelector(".row.active .row-name")?.textContent?.trim()).toBe(wideChild(90));
});

test("reveals the selected znode despite slow responses, unless the user scrolls", async () => {
  const advanceSlowly = async (ms: number) => {
    for (let at = 0; at < ms; at += 1000) {
      vi.advanceTimersByTime(1000);
      await page.render();
    }
  };
  fakeTree.responseDelayMs = 7_000;
  page.view = { ...page.view, selection: { kind: "znode", path: `/wide/n-${formatSequence(500)}` } };
  await page.render();
  await advanceSlowly(60_000);
  expect(root.querySelector(".row.active .row-name")?.textContent?.trim()).toBe(wideChild(500));

  // Select another znode, but scroll before the response arrives.
  page.view = { ...page.view, selection: { kind: "znode", path: `/wide/n-${formatSequence(900)}` } };
  await page.render();
  scrollTo(28 * ROW_HEIGHT_PX);
  await advanceSlowly(60_000);
  expect(getScroller().scrollTop).toBe(28 * ROW_HEIGHT_PX);
});

test("explains an invalid or missing path", async () => {
  await page.render();
  await page.advance();
  expect(await goToPath("//wide")).toContain("contains '//'");
  expect(await goToPath("/wide/a/b")).toBe("/wide/a/b does not exist. Its nearest ancestor is /wide.");
  expect(page.view.selection).toBeNull();
  for (const path of ["/wide/a", "/wide/a/b"]) fakeTree.create(path);
  await page.advance(800);
  expect(root.querySelector("#goto-status")?.textContent, "the message must disappear once the znode exists").toBe("");
});

test("looks up paths verbatim, including trailing spaces and long names", async () => {
  const long = `/${"x".repeat(5_000)}`;
  fakeTree.add("/app");
  fakeTree.add("/app ");
  fakeTree.add(long);
  await page.render();
  await page.advance();
  for (const path of ["/app ", "/app", long]) {
    expect(await goToPath(path)).toBe("");
    expect(page.view.selection).toEqual({ kind: "znode", path });
  }
  expect(await goToPath("/config ")).toBe("/config (with a trailing space) does not exist. Its nearest ancestor is /.");
  expect(await goToPath(" /config")).toBe("A path must start with '/': try /config.");
  // Percent-encoding turns "/" into three characters, and each "é" into six.
  expect(await goToPath(`/${"é".repeat(3_000)}`)).toBe(
    "The path is too long. It has 18,003 characters when percent-encoded, and 16,000 are allowed.",
  );
  expect(root.querySelector(".search-field input")!.hasAttribute("maxlength")).toBe(false);
});

test("renders hostile names as text", async () => {
  for (const name of ["<img src=x onerror=alert(1)>", "a\u202egpj", "__proto__", "constructor"])
    fakeTree.add(`/h-${name}`, {}, "<script>alert(1)</script>");
  await page.render();
  await page.advance();
  expect(rows()).toEqual(
    expect.arrayContaining(["/h-<img src=x onerror=alert(1)>", "/h-a\\u202Egpj", "/h-__proto__", "/h-constructor"]),
  );
  expect(root.querySelectorAll("img, script")).toHaveLength(0);
});

test("unsubscribes when the panel is removed", async () => {
  page.view = { ...page.view, selection: { kind: "znode", path: "/config" } };
  await page.render();
  await page.advance();
  expect(fakeTree.open.size).toBeGreaterThan(0);
  render(html``, root);
  expect([...fakeTree.open]).toEqual([]);
});

// A plain click selects one znode for inspection. Separately, znodes can be "checked" for a bulk action. The active
// line is the one with the keyboard focus.
describe("multiple selection", () => {
  const click = async (name: string, init: MouseEventInit = {}): Promise<void> => {
    row(name)
      .querySelector(".row-name")
      ?.dispatchEvent(new MouseEvent("click", { bubbles: true, ...init }));
    await page.advance();
  };
  const pressKey = async (key: string, init: KeyboardEventInit = {}): Promise<void> => {
    root
      .querySelector("[role=tree]")
      ?.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true, ...init }));
    await page.advance();
  };
  const checkedPaths = (): readonly string[] => page.services.znodeSelection.paths;

  beforeEach(async () => {
    page.services.permissions.paths = permissionsFromNames(ZNODE_PERMISSIONS);
    await page.render();
    await page.advance();
    toggle("/election");
    await page.advance();
  });

  test("Ctrl-click and Shift-click check znodes, which stay checked when other rows come and go", async () => {
    await click("/config");
    // The inspected znode is not checked implicitly.
    await click("c_0000000001", { ctrlKey: true });
    expect(checkedPaths()).toEqual(["/election/c_0000000001"]);
    await click("/config", { ctrlKey: true });
    // Uncheck and recheck this znode, so that it becomes the start of the range for Shift.
    await click("c_0000000001", { ctrlKey: true });
    await click("c_0000000001", { ctrlKey: true });
    expect(checkedPaths()).toEqual(["/config", "/election/c_0000000001"]);
    await click("/wide", { shiftKey: true });
    expect(checkedPaths()).toEqual(["/config", "/election/c_0000000001", "/election/c_0000000002", "/wide"]);
    expect(root.querySelector(".bulk-actions")?.textContent).toContain("4 selected");
    fakeTree.create("/aaa");
    fakeTree.remove("/election/c_0000000002");
    await page.advance();
    expect(checkedPaths()).toEqual(["/config", "/election/c_0000000001", "/wide"]);
    expect(row("c_0000000001").getAttribute("aria-checked")).toBe("true");
    expect(row("/aaa").getAttribute("aria-checked")).toBe("false");
    expect(row("c_0000000002").getAttribute("aria-checked")).toBeNull();
    // A plain click unchecks everything.
    await click("/aaa");
    expect(checkedPaths()).toEqual([]);
  });

  test("znodes stay checked while their page is not loaded", async () => {
    toggle("/wide");
    await page.advance();
    await click("n-0000000003", { ctrlKey: true });
    scrollTo(800 * ROW_HEIGHT_PX);
    await page.advance(4000);
    expect([...fakeTree.open].some((topic) => topic.includes("wide&offset=0"))).toBe(false);
    expect(checkedPaths()).toEqual(["/wide/n-0000000003"]);
    scrollTo(0);
    await page.advance();
    expect(row("n-0000000003").getAttribute("aria-checked")).toBe("true");
  });

  test("a range checks only its loaded rows, and reports that others were skipped", async () => {
    toggle("/wide");
    await page.advance();
    await click("n-0000000003");
    await pressKey("End");
    await page.advance(3000);
    await click("n-0000000998", { shiftKey: true });
    expect(page.services.toasts.items.at(-1)?.text).toMatch(/rows in the range are not loaded/);
    expect(checkedPaths().length).toBeGreaterThan(100);
  });

  test("supports Space, Shift with arrows, Escape and the menu key", async () => {
    await pressKey("Home");
    await pressKey(" ");
    expect(checkedPaths()).toEqual(["/config"]);
    await pressKey("ArrowDown", { shiftKey: true });
    await pressKey("ArrowDown", { shiftKey: true });
    expect(checkedPaths()).toEqual(["/config", "/election", "/election/c_0000000000"]);
    await pressKey("F10", { shiftKey: true });
    expect(page.services.znodeActions.menu?.title).toBe("3 znodes");
    page.services.znodeActions.closeMenu();
    await pressKey("Escape");
    expect(checkedPaths()).toEqual([]);
    await pressKey("ContextMenu");
    expect(page.services.znodeActions.menu?.title).toBe("/election/c_0000000000");
    page.services.znodeActions.closeMenu();
    await pressKey("Delete");
    expect(page.services.dialogs.current?.kind).toBe("delete");
  });

  test("action keys apply to the active line rather than the inspected znode, and not to deleted znodes", async () => {
    await click("/config");
    await pressKey("Home");
    await pressKey("ArrowDown");
    expect(page.view.selection).toMatchObject({ path: "/config" });
    await pressKey("F2");
    expect(page.services.dialogs.current?.kind).toBe("transfer");
    expect(page.services.dialogs.current).toMatchObject({ path: "/election" });
    page.services.dialogs.close();
    await click("c_0000000000");
    fakeTree.remove("/election/c_0000000000");
    await page.advance();
    await pressKey("Delete");
    expect(page.services.dialogs.current).toBeNull();
  });

  test("the context menu applies to the row, or to the selection that contains it", async () => {
    const menu = (name: string): string | undefined => {
      row(name).dispatchEvent(new MouseEvent("contextmenu", { bubbles: true, cancelable: true }));
      const title = page.services.znodeActions.menu?.title;
      page.services.znodeActions.closeMenu();
      return title;
    };
    expect(menu("/config")).toBe("/config");
    await click("/config", { ctrlKey: true });
    await click("/wide", { ctrlKey: true });
    expect(menu("/wide")).toBe("2 znodes");
    expect(menu("/election")).toBe("/election");
  });

  test("a long press opens the menu, unless the finger moves", async () => {
    const touch = (kind: string, x: number): void => {
      const event = new PointerEvent(kind, { bubbles: true, pointerType: "touch", clientX: x, clientY: 5 });
      row("/config").dispatchEvent(event);
    };
    touch("pointerdown", 5);
    // A long press takes 500 ms, and is canceled by a move of more than 10 px.
    touch("pointermove", 30);
    await page.advance(700);
    expect(page.services.znodeActions.menu).toBeNull();
    touch("pointerdown", 5);
    await page.advance(700);
    expect(page.services.znodeActions.menu?.title).toBe("/config");
    page.services.znodeActions.closeMenu();
    // The click that the browser sends at the end of a long press must not select the row.
    await click("/config");
    expect(page.view.selection).toBeNull();
  });

  test("is not available to a user who can only read", async () => {
    await page.services.permissions.load([]);
    await page.advance();
    await click("/config", { ctrlKey: true });
    await pressKey(" ");
    await pressKey("Delete");
    const event = new MouseEvent("contextmenu", { bubbles: true, cancelable: true });
    row("/config").dispatchEvent(event);
    expect(event.defaultPrevented).toBe(false);
    expect(checkedPaths()).toEqual([]);
    expect(page.services.znodeActions.menu).toBeNull();
    expect(page.services.dialogs.current).toBeNull();
    expect(root.querySelectorAll(".bulk-actions, .row-checkbox, .action-bar, .root-bar")).toHaveLength(0);
    expect(row("/config").getAttribute("aria-checked")).toBeNull();
  });
});
