import { html, render } from "lit";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { formatSequence, type FakeTree } from "../../../gallery/fake_tree";
import { ZNODE_PERMISSIONS } from "../../../gallery/fake_api";
import { permissionsFromNames } from "../../../src/live/permissions";
import { TreeHarness } from "./harness";

let page: TreeHarness;
let forest: FakeTree;
let root: HTMLElement;

beforeEach(() => {
  page = new TreeHarness();
  ({ forest, root } = page);
  forest.add("/election");
  for (let at = 0; at < 3; at += 1)
    forest.add(`/election/c_${formatSequence(at)}`, {
      kind: "ephemeral",
      owner_name: `node-${at + 1}`,
      is_leader: at === 0,
    });
  forest.add("/wide");
  for (let at = 0; at < 1000; at += 1) forest.add(`/wide/n-${formatSequence(at)}`);
  forest.add("/config", {}, '{"a":1}');
});

afterEach(() => {
  render(html``, root);
});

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

test("shows the root's children, and expands a detected group once", async () => {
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

test("renders and subscribes to only the visible part of a wide parent", async () => {
  await page.render();
  await page.advance();
  toggle("/wide");
  await page.advance();
  const renderedCount = root.querySelectorAll(".row").length;
  expect(renderedCount).toBeGreaterThan(20);
  expect(renderedCount).toBeLessThan(60);
  expect(row("n-0000000000").getAttribute("aria-setsize")).toBe("1000");
  expect(row("/wide").querySelector(".row-info")!.textContent).toBe("1,000 children");
  expect(root.querySelector<HTMLElement>(".tree-canvas")?.style.height).toBe(`${(3 + 1 + 1000) * 28}px`);
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  scroller.scrollTop = 700 * 28;
  scroller.dispatchEvent(new Event("scroll"));
  expect(root.querySelectorAll(".row.waiting").length).toBeGreaterThan(0);
  await page.advance();
  expect(root.querySelectorAll(".row.waiting").length).toBe(0);
  expect(row("n-0000000710").getAttribute("aria-posinset")).toBe("711");
  await page.advance(4000);
  const open = [...forest.open].filter((topic) => topic.includes("wide"));
  expect(open).toEqual(["children?path=%2Fwide&offset=600&limit=200"]);
});

test("keeps the visible rows in place while children are inserted above", async () => {
  await page.render();
  await page.advance(1000);
  toggle("/wide");
  await page.advance(1000);
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  scroller.scrollTop = 30 * 28;
  scroller.dispatchEvent(new Event("scroll"));
  await page.advance();
  const trackedName = `n-${formatSequence(40)}`;
  const getScreenY = (): number =>
    Number(/translateY\((-?[\d.]+)px\)/.exec(row(trackedName).style.transform)?.[1]) - scroller.scrollTop;
  const before = getScreenY();
  const moved: number[] = [];
  // The drift is corrected once per second, possibly while changes are still pending.
  for (let at = 0; at < 300; at += 1) {
    forest.create(`/wide/n-${formatSequence(3)}-${at}`);
    vi.advanceTimersByTime(7);
    if (getScreenY() !== before) moved.push(getScreenY() - before);
  }
  expect(moved).toEqual([]);
  expect(scroller.scrollTop).toBeGreaterThan(100 * 28);
});

test("rows follow the scroll distance exactly when frames are slow and children are inserted above", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance(1000);
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  // Each step is longer than the viewport, and each frame takes 300 ms.
  for (let step = 1; step <= 6; step += 1) {
    const scrollTop = step * 25 * 28;
    scroller.scrollTop = scrollTop;
    scroller.dispatchEvent(new Event("scroll"));
    for (let at = 0; at < 10; at += 1) forest.create(`/wide/a-${step}-${at}`);
    vi.advanceTimersByTime(300);
    expect(scroller.scrollTop).toBe(scrollTop);
    // Four lines precede the first child.
    expect(row(`n-${formatSequence(step * 25 - 4)}`).style.transform).toBe(`translateY(${scrollTop}px)`);
  }
  vi.advanceTimersByTime(2000);
  expect(scroller.scrollTop).toBe((6 * 25 + 60) * 28);
});

test("subscribes at once on expansion, and renders only rows that scroll into view", async () => {
  await page.render();
  await page.advance(1000);
  toggle("/wide");
  expect([...forest.open].some((topic) => topic.startsWith("children?path=%2Fwide&"))).toBe(true);
  await page.advance();
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  const scroll = (line: number) => {
    scroller.scrollTop = line * 28;
    scroller.dispatchEvent(new Event("scroll"));
    return rows();
  };
  const first = scroll(60);
  // Rendering starts 12 lines above the viewport, and four lines precede the first child.
  expect(first[0]).toBe(`n-${formatSequence(60 - 12 - 4)}`);
  expect(scroll(64)).toEqual(first);
  expect(scroll(72)[0]).toBe(`n-${formatSequence(72 - 12 - 4)}`);
  forest.create("/wide/a");
  await page.advance();
  expect(rows()).toHaveLength(first.length);
  expect(row(`n-${formatSequence(72)}`).getAttribute("aria-posinset")).toBe("74");
});

test("throttles data changes while scrolling, and shows the latest one afterwards", async () => {
  await page.render();
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  const seen = new Set<string | null>();
  for (let at = 0; at < 60; at += 1) {
    scroller.scrollTop = 100 * 28 + (at % 2);
    scroller.dispatchEvent(new Event("scroll"));
    forest.write(`/wide/n-${formatSequence(100)}`, "x".repeat(at));
    vi.advanceTimersByTime(17);
    seen.add(row(`n-${formatSequence(100)}`).textContent);
  }
  expect(seen.size).toBeGreaterThan(3);
  expect(seen.size).toBeLessThan(7);
  vi.advanceTimersByTime(400);
  expect(row(`n-${formatSequence(100)}`).textContent).toContain("59 B");
});

test("fast scrolling applies changes less often, and unsubscribes from the pages that it has passed", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  const countPages = (): number => [...forest.open].filter((topic) => topic.includes("path=%2Fwide&")).length;
  const heights = new Set<string>();
  // Two seconds at 4,000 px/s.
  for (let frame = 1; frame <= 40; frame += 1) {
    scroller.scrollTop = frame * 200;
    scroller.dispatchEvent(new Event("scroll"));
    forest.create(`/wide/z-${frame}`);
    vi.advanceTimersByTime(50);
    heights.add(root.querySelector<HTMLElement>(".tree-canvas")!.style.height);
    expect(root.querySelector(".row.waiting")).toBeNull();
  }
  expect(heights.size).toBeLessThan(7);
  expect(countPages()).toBeLessThan(4);
  expect([...forest.open].filter((topic) => /%2Fwide&.*offset=0\b/.test(topic))).toEqual([]);
  vi.advanceTimersByTime(400);
  expect(row(`n-${formatSequence(290)}`).getAttribute("aria-setsize")).toBe("1040");
});

test("does not fade highlights while scrolling, and catches up afterwards", async () => {
  await page.advance(1000);
  toggle("/wide");
  await page.advance();
  const name = `n-${formatSequence(2)}`;
  forest.write(`/wide/${name}`, "x");
  await page.advance(100);
  const getAge = (): number => Number(row(name).style.getPropertyValue("--age"));
  const initialAge = getAge();
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  for (let step = 1; step <= 30; step += 1) {
    scroller.scrollTop = step;
    scroller.dispatchEvent(new Event("scroll"));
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
  const getHeights = (): string[] =>
    [".tree-canvas", ".tree-block"].map((selector) => root.querySelector<HTMLElement>(selector)!.style.height);
  expect(getHeights()).toEqual([`${1004 * 28}px`, `${1000 * 28}px`]);
  forest.create("/wide/new");
  await page.advance();
  expect(getHeights()).toEqual([`${1005 * 28}px`, `${1000 * 28}px`]);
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

test("sorts and filters the children of a wide parent", async () => {
  await page.render();
  await page.advance();
  toggle("/wide");
  await page.advance();
  const select = root.querySelector<HTMLSelectElement>(".tree-tools select")!;
  select.value = "newest";
  select.dispatchEvent(new Event("change", { bubbles: true }));
  await page.advance();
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
  forest.create(`/election/c_${formatSequence(3)}`, { kind: "ephemeral" });
  forest.remove(`/election/c_${formatSequence(1)}`);
  forest.write("/config", "{}");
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
  expect(rows()).not.toContain("c_0000000001");
  expect(row("c_0000000003").querySelector(".row-change")).toBeNull();
});

test("shows the summary's step numbers, also on deleted znodes", async () => {
  const mark = (n: number, path: string) => ({ n, at: 1, on: "znode" as const, ref: path, path });
  const entry = {
    id: "c1",
    at: 1,
    parts: [],
    marks: [mark(1, "/election/c_0000000000"), mark(2, `/election/c_${formatSequence(1)}`)],
  };
  page.view = { ...page.view, summary: { entries: { c1: entry }, order: ["c1"] } };
  forest.remove(`/election/c_${formatSequence(1)}`);
  await page.render();
  await page.advance();
  toggle("/election");
  await page.advance(12_000);
  expect(row("c_0000000000").querySelector(".step-number")?.textContent).toBe("1");
  expect(row("c_0000000001").querySelector(".step-number")?.textContent).toBe("2");
  expect(row("c_0000000001").getAttribute("aria-label")).toContain("step 2 of the summary");
  page.view = { ...page.view, page: "znodes" };
  await page.advance(100);
  expect(root.querySelectorAll(".step-number"), "the summary is not on this page").toHaveLength(0);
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

test("highlights the selected znode and the ephemerals of the selected node", async () => {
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
  forest.add("/keys", { redacted: true }, "opensesame");
  forest.add("/vault", { redacted: true });
  forest.add("/vault/x", { redacted: true });
  await page.advance();
  expect(row("/keys").querySelector(".row-info")!.textContent).toBe("data hidden");
  expect(row("/keys").getAttribute("aria-label")).toContain("data redacted");
  expect(row("/vault").querySelector(".row-info")!.textContent).toBe("1 data hidden");
  expect(row("/config").querySelector(".row-info")!.textContent).not.toContain("data hidden");
});

/** Enters a path in the search field, submits it, and returns the resulting status message. */
async function goToPath(path: string): Promise<string> {
  const input = root.querySelector<HTMLInputElement>(".search-field input")!;
  input.value = path;
  input.dispatchEvent(new Event("input", { bubbles: true }));
  root.querySelector("form")!.dispatchEvent(new Event("submit", { bubbles: true, cancelable: true }));
  for (let turn = 0; turn < 60; turn += 1) {
    await page.advance(50);
  }
  return root.querySelector(".search-field-status")!.textContent ?? "";
}

test("goes to an entered path under a wide parent", async () => {
  await page.render();
  await page.advance();
  expect(await goToPath(`/wide/n-${formatSequence(876)}`)).toBe("");
  expect(page.view.selection).toEqual({ kind: "znode", path: `/wide/n-${formatSequence(876)}` });
  expect(row("n-0000000876").getAttribute("aria-selected")).toBe("true");
});

test("reveals a znode once its line is known", async () => {
  await page.render();
  page.services.tree.reveal(`/wide/n-${formatSequence(90)}`);
  expect(root.querySelector(".row.active")).toBeNull();
  await page.advance(600);
  expect(root.querySelector(".row.active .row-name")?.textContent?.trim()).toBe(`n-${formatSequence(90)}`);
});

test("reveals the selected znode despite slow responses, unless the user scrolls", async () => {
  const advanceSlowly = async (ms: number) => {
    for (let at = 0; at < ms; at += 1000) {
      vi.advanceTimersByTime(1000);
      await page.render();
    }
  };
  forest.responseDelayMs = 7_000;
  page.view = { ...page.view, selection: { kind: "znode", path: `/wide/n-${formatSequence(500)}` } };
  await page.render();
  await advanceSlowly(60_000);
  expect(root.querySelector(".row.active .row-name")?.textContent?.trim()).toBe(`n-${formatSequence(500)}`);
  page.view = { ...page.view, selection: { kind: "znode", path: `/wide/n-${formatSequence(900)}` } };
  await page.render();
  const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
  scroller.scrollTop = 28 * 28;
  scroller.dispatchEvent(new Event("scroll"));
  await advanceSlowly(60_000);
  expect(scroller.scrollTop).toBe(28 * 28);
});

test("explains an invalid or missing path", async () => {
  await page.render();
  await page.advance();
  expect(await goToPath("//wide")).toContain("contains '//'");
  expect(await goToPath("/wide/a/b")).toBe("/wide/a/b does not exist. Its nearest ancestor is /wide.");
  expect(page.view.selection).toBeNull();
  for (const path of ["/wide/a", "/wide/a/b"]) forest.create(path);
  for (let step = 0; step < 8; step += 1) {
    await page.advance(100);
    await Promise.resolve();
  }
  expect(root.querySelector("#goto-status")?.textContent, "the znode exists now").toBe("");
});

test("looks up paths verbatim, including trailing spaces and long names", async () => {
  const long = `/${"x".repeat(5_000)}`;
  forest.add("/app");
  forest.add("/app ");
  forest.add(long);
  await page.render();
  await page.advance();
  for (const path of ["/app ", "/app", long]) {
    expect(await goToPath(path)).toBe("");
    expect(page.view.selection).toEqual({ kind: "znode", path });
  }
  expect(await goToPath("/config ")).toBe("/config (with a trailing space) does not exist. Its nearest ancestor is /.");
  expect(await goToPath(" /config")).toBe("A path must start with '/': try /config.");
  expect(await goToPath(`/${"é".repeat(3_000)}`)).toBe(
    "The path is too long. It has 18,003 characters when percent-encoded, and 16,000 are allowed.",
  );
  expect(root.querySelector(".search-field input")!.hasAttribute("maxlength")).toBe(false);
});

test("renders hostile names as text", async () => {
  for (const name of ["<img src=x onerror=alert(1)>", "a\u202egpj", "__proto__", "constructor"])
    forest.add(`/h-${name}`, {}, "<script>alert(1)</script>");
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
  expect(forest.open.size).toBeGreaterThan(0);
  render(html``, root);
  expect([...forest.open]).toEqual([]);
});

describe("multiple selection", () => {
  const click = async (name: string, init: MouseEventInit = {}, at = ".row-name"): Promise<void> => {
    row(name)
      .querySelector(at)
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

  test("Ctrl and Shift check znodes by path, regardless of other changes", async () => {
    await click("/config");
    // The inspected znode is not checked implicitly.
    await click("c_0000000001", { ctrlKey: true });
    expect(checkedPaths()).toEqual(["/election/c_0000000001"]);
    await click("/config", { ctrlKey: true });
    await click("c_0000000001", { ctrlKey: true });
    await click("c_0000000001", { ctrlKey: true });
    expect(checkedPaths()).toEqual(["/config", "/election/c_0000000001"]);
    await click("/wide", { shiftKey: true });
    expect(checkedPaths()).toEqual(["/config", "/election/c_0000000001", "/election/c_0000000002", "/wide"]);
    expect(root.querySelector(".bulk-actions")?.textContent).toContain("4 selected");
    forest.create("/aaa");
    forest.remove("/election/c_0000000002");
    await page.advance();
    expect(checkedPaths()).toEqual(["/config", "/election/c_0000000001", "/wide"]);
    expect(row("c_0000000001").getAttribute("aria-checked")).toBe("true");
    expect(row("/aaa").getAttribute("aria-checked")).toBe("false");
    expect(row("c_0000000002").getAttribute("aria-checked")).toBeNull();
    await click("/aaa");
    expect(checkedPaths()).toEqual([]);
  });

  test("znodes stay checked while their page is not loaded", async () => {
    toggle("/wide");
    await page.advance();
    await click("n-0000000003", { ctrlKey: true });
    const scroller = root.querySelector<HTMLElement>(".tree-rows")!;
    scroller.scrollTop = 800 * 28;
    scroller.dispatchEvent(new Event("scroll"));
    await page.advance(4000);
    expect([...forest.open].some((topic) => topic.includes("wide&offset=0"))).toBe(false);
    expect(checkedPaths()).toEqual(["/wide/n-0000000003"]);
    scroller.scrollTop = 0;
    scroller.dispatchEvent(new Event("scroll"));
    await page.advance();
    expect(row("n-0000000003").getAttribute("aria-checked")).toBe("true");
  });

  test("a range over rows that are not loaded reports how many were skipped", async () => {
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
    forest.remove("/election/c_0000000000");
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
    touch("pointermove", 30);
    await page.advance(700);
    expect(page.services.znodeActions.menu).toBeNull();
    touch("pointerdown", 5);
    await page.advance(700);
    expect(page.services.znodeActions.menu?.title).toBe("/config");
    page.services.znodeActions.closeMenu();
    await click("/config");
    expect(page.view.selection).toBeNull();
  });

  test("is not available to viewers", async () => {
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
