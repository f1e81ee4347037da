import { afterAll, beforeEach, expect, test, vi } from "vitest";
import { fromInputValue, saveTimeZone, toInputValue } from "../../src/format/time_zone";
import { formatPointInTime, formatTimeOfDay, formatTimestamp } from "../../src/format/times";
import { formatExactTime, parsePointInTime } from "../../src/playback/point_in_time";

// In Kolkata (UTC+05:30), this is already 4 March.
const NOW = Date.UTC(2026, 2, 3, 20, 0, 0);
const EARLIER = NOW - 3 * 3_600_000;

// Put the browser in Kolkata. The offset is in minutes, and is negative east of Greenwich.
beforeEach(() => void vi.spyOn(Date.prototype, "getTimezoneOffset").mockReturnValue(-330));
afterAll(() => {
  vi.restoreAllMocks();
  saveTimeZone("local");
});

test("local times use the browser's offset", () => {
  saveTimeZone("local");
  expect(formatTimestamp(NOW)).toBe("2026-03-04 01:30:00 UTC+05:30");
  expect(formatPointInTime(EARLIER, NOW)).toBe("3 Mar, 22:30");
  expect(formatExactTime(EARLIER, NOW)).toBe("yesterday 22:30:00");
  expect(toInputValue(NOW)).toBe("2026-03-04T01:30:00");
});

test("UTC applies to displayed and entered times, and is persisted", () => {
  saveTimeZone("utc");
  expect(localStorage.getItem("zooscope-time-zone")).toBe("utc");
  expect(formatTimestamp(NOW)).toBe("2026-03-03 20:00:00 UTC");
  expect([formatTimeOfDay(EARLIER), formatPointInTime(EARLIER, NOW)]).toEqual(["17:00:00", "17:00:00"]);
  expect(parsePointInTime("17:00", NOW)).toBe(EARLIER);
  // It is only 20:00, so "21:00" means yesterday.
  expect(parsePointInTime("21:00", NOW)).toBe(Date.UTC(2026, 2, 2, 21));
  expect(fromInputValue(toInputValue(NOW))).toBe(NOW);
  expect(fromInputValue("")).toBeNaN();
});
