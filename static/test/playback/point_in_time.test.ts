import { expect, it } from "vitest";
import { formatExactTime, parsePointInTime } from "../../src/playback/point_in_time";

/** Returns a local time on a day in March 2026. */
const at = (day: number, hours: number, minutes: number, seconds = 0): number =>
  new Date(2026, 2, day, hours, minutes, 0, seconds * 1000).getTime();
const NOW = at(3, 10, 42, 18);

it.each([
  ["03:12", at(3, 3, 12)],
  ["3:12:09.5", at(3, 3, 12, 9.5)],
  // It is now 10:42 on March 3. A time or date that is still ahead refers to the previous day or year.
  ["11:00", at(2, 11, 0)],
  ["yesterday 03:12", at(2, 3, 12)],
  // "Last night" spans midnight.
  ["last night 23:50", at(2, 23, 50)],
  ["last night 03:12", at(3, 3, 12)],
  ["2 Mar, 03:12", at(2, 3, 12)],
  ["2026-03-01 03:12:09", at(1, 3, 12, 9)],
  ["24 Dec 18:00", new Date(2025, 11, 24, 18).getTime()],
  ["soon", null],
  ["25:00", null],
  ["nonsense 03:12", null],
  ["3 Xyz 03:12", null],
  ["31 Feb 03:12", null],
  ["0 Mar 03:12", null],
  ["29 Feb 2025 03:12", null],
  ["29 Feb 2024 03:12", new Date(2024, 1, 29, 3, 12).getTime()],
  ["2026-13-40 03:12", null],
  ["2026-13-01 03:12", null],
])("parses '%s'", (text, timestamp) => expect(parsePointInTime(text, NOW)).toBe(timestamp));

it("parses the output of formatExactTime back to the same time", () => {
  for (const timestamp of [NOW, at(2, 3, 12, 9), at(1, 0, 0), new Date(2025, 10, 5, 3, 12, 9).getTime()])
    expect(parsePointInTime(formatExactTime(timestamp, NOW), NOW), formatExactTime(timestamp, NOW)).toBe(timestamp);
  expect(formatExactTime(at(2, 3, 12, 9), NOW)).toBe("yesterday 03:12:09");
});
