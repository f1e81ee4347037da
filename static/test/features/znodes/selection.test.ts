import { describe, expect, it } from "vitest";
import { MAX_SELECTED_ZNODES, ZnodeSelection } from "../../../src/features/znodes/selection";

describe("ZnodeSelection", () => {
  const znode = (path: string) => ({
    path,
    version: 1,
    czxid: "0x1",
    children: 0,
    ephemeral: false,
    unreadable: false,
  });

  it("toggles znodes without selecting the anchor, at which a range selection would start", () => {
    const selection = new ZnodeSelection();
    selection.setAnchor("/start-of-range");
    selection.toggle(znode("/b"));
    expect(selection.paths).toEqual(["/b"]);
    selection.toggle(znode("/a"));
    expect(selection.paths).toEqual(["/b", "/a"]);
    selection.toggle(znode("/b"));
    expect(selection.paths).toEqual(["/a"]);
  });

  it("rejects new znodes once it is full", () => {
    const selection = new ZnodeSelection();
    expect(selection.extend(Array.from({ length: MAX_SELECTED_ZNODES }, (_, index) => znode(`/${index}`)))).toBe(true);
    // `extend` returns whether all znodes fit. /3 is already selected, so it needs no room.
    expect(selection.extend([znode("/3")])).toBe(true);
    expect(selection.extend([znode("/more")])).toBe(false);
    selection.remove("/3");
    expect(selection.size).toBe(MAX_SELECTED_ZNODES - 1);
  });

  it("starts a range at the last toggled znode, until it is cleared", () => {
    const selection = new ZnodeSelection();
    selection.toggle(znode("/a"));
    expect(selection.rangeStart("/fallback")).toBe("/a");
    selection.clear();
    expect(selection.rangeStart("/fallback")).toBe("/fallback");
  });
});
