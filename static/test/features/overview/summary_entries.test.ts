// The summary is a list of entries, oldest first, of which one is shown. `eventChainId` is the selected entry.
import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { getNextEntryId, getSummaryPosition } from "../../../src/features/overview/summary_entries";
import type { Summary } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

const summary: Summary = {
  entries: {
    a: { id: "a", at: 0, parts: [] },
    b: { id: "b", at: 1_000, parts: [] },
    c: { id: "c", at: 2_000, parts: [] },
  },
  order: ["a", "b", "c"],
};

const view = (overrides: Partial<ViewState> = {}): ViewState => ({
  ...sample("five"),
  summary,
  now: 9_500,
  ...overrides,
});

it("shows the latest entry unless another is selected", () => {
  expect(getSummaryPosition(view())).toMatchObject({ index: 2, previousId: "b", nextId: null });
  expect(getSummaryPosition(view({ eventChainId: "a" }))).toMatchObject({ index: 0, previousId: null, nextId: "b" });
  expect(getSummaryPosition(view({ eventChainId: "unknown" }))).toMatchObject({ index: 2 });
  expect(getSummaryPosition(view({ summary: null }))).toBeNull();
});

it("follows the latest entry again after stepping forward to it", () => {
  expect(getNextEntryId(view({ eventChainId: "a" }))).toBe("b");
  // The next entry, "c", is the latest. Null clears the selection, so that new entries are shown as they arrive.
  expect(getNextEntryId(view({ eventChainId: "b" }))).toBeNull();
});
