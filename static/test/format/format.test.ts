import { render } from "lit";
import { describe, expect, test } from "vitest";
import {
  escapeInvisible,
  parseSequentialName,
  renderZnodePath,
  sequenceNumber,
  splitEscapedRuns,
} from "../../src/format/names";
import { formatZnodeKind } from "../../src/format/znode_kind";
import {
  formatBytes,
  formatCount,
  formatDecimal,
  formatOrdinal,
  formatZxid,
  pluralize,
} from "../../src/format/numbers";
import { formatList } from "../../src/format/text";
import {
  formatAge,
  formatCountdown,
  formatDuration,
  formatDurationRange,
  formatPointInTime,
  formatTimeAgo,
} from "../../src/format/times";
import { ancestorsOf, getPathError, isUnder, joinPath, nameOf, parentOf } from "../../src/format/paths";
import { childrenTopic, znodeTopic } from "../../src/live/topics";
import { random } from "../features/tree/random";

test("a point in time is shown with its date unless it is today, and with its year unless it is this year", () => {
  const now = new Date(2026, 2, 3, 10, 42, 18).getTime();
  const format = (...parts: [number, number, number, number, number]) =>
    formatPointInTime(new Date(...parts).getTime(), now);
  expect([format(2026, 2, 3, 9, 5), format(2026, 2, 2, 9, 5), format(2024, 11, 31, 9, 5)]).toEqual([
    "09:05:00",
    "2 Mar, 09:05",
    "31 Dec 2024",
  ]);
});

describe("names", () => {
  test.each([
    ["config", "config"],
    ["<b>&amp;", "<b>&amp;"],
    ["a b", "a b"],
    // Invisible characters and bidirectional controls are escaped.
    ["a\u202egpj.exe", "a\\u202Egpj.exe"],
    ["zero\u200bwidth", "zero\\u200Bwidth"],
    ["soft\u00adhyphen", "soft\\u00ADhyphen"],
    ["nb\u00a0space", "nb\\u00A0space"],
    // A space is escaped where it is easy to miss.
    [" lead", "\\u0020lead"],
    ["trail ", "trail\\u0020"],
    ["two  spaces", "two \\u0020spaces"],
    // A combining accent is escaped if there is no letter before it.
    ["\u0301x", "\\u0301x"],
    ["e\u0301", "e\u0301"],
    // A blank Hangul filler, control characters, a tag character and an unpaired surrogate.
    ["filler\u3164", "filler\\u3164"],
    ["a\u0007b\nc", "a\\u0007b\\u000Ac"],
    ["\u{e0041}tag", "\\u{E0041}tag"],
    ["\ud800lone", "\\uD800lone"],
    // Letters of other scripts are left unchanged.
    ["שלום", "שלום"],
    ["名前", "名前"],
  ])("%j is displayed as %j", (name, expected) => expect(escapeInvisible(name)).toBe(expected));

  test("an escaped character differs from the same text typed literally", () => {
    expect(splitEscapedRuns("\\u200B")).toEqual([{ text: "\\u200B", isEscaped: false }]);
    expect(splitEscapedRuns("a\u200b")).toEqual([
      { text: "a", isEscaped: false },
      { text: "\\u200B", isEscaped: true },
    ]);
  });

  test("escapes all invisible and bidirectional characters", () => {
    const controlSeparatorOrUnassigned = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cn}]/u;
    const specialSpaceOrBidiControl = /[\u00a0\u2000-\u200f\u2028-\u202f\u2066-\u2069]/u;
    const seed = 3;
    const generator = random(seed);
    for (let round = 0; round < 2000; round += 1) {
      const codePoints = Array.from({ length: 1 + generator.below(6) }, () => generator.below(0x3000));
      const escaped = escapeInvisible(String.fromCodePoint(...codePoints));
      expect(escaped).not.toMatch(controlSeparatorOrUnassigned);
      expect(escaped).not.toMatch(specialSpaceOrBidiControl);
      expect(escaped.length).toBeGreaterThan(0);
    }
  });

  test("parses sequence numbers", () => {
    expect(parseSequentialName("c_0000000003")).toEqual({ prefix: "c_", zeros: "000000000", digits: "3" });
    expect(parseSequentialName("c_0000000000")).toEqual({ prefix: "c_", zeros: "000000000", digits: "0" });
    // ZooKeeper's counter overflows to negative numbers. The minus sign then counts as part of the padding.
    expect(parseSequentialName("c_-2147483648")).toEqual({ prefix: "c_", zeros: "-", digits: "2147483648" });
    expect(parseSequentialName("lock-0000000003")).toEqual({ prefix: "lock-", zeros: "000000000", digits: "3" });
    // A sequence number has at least 10 characters.
    expect(parseSequentialName("c_003")).toBeNull();
    expect(sequenceNumber("_c_1f-latch-0000000012")).toBe(12);
    expect(sequenceNumber("c_-2147483648")).toBe(-2147483648);
    expect(sequenceNumber("c_-000000001")).toBe(-1);
    expect(sequenceNumber("config")).toBeNull();
  });

  test("renders a sequential name in parts and escapes HTML", () => {
    const element = document.createElement("div");
    render(renderZnodePath('/<img src=x onerror="1">/lock-0000000003'), element);
    expect(element.querySelector("img")).toBeNull();
    expect(element.textContent).toBe('/<img src=x onerror="1">/lock-0000000003');
    expect([...element.querySelectorAll(".sequential-name > *")].map((part) => part.textContent)).toEqual([
      "lock-",
      "000000000",
      "3",
    ]);
  });
});

test("formats znode kinds", () => {
  const isSequential = true;
  expect(formatZnodeKind("ephemeral", isSequential)).toBe("ephemeral sequential");
  expect(formatZnodeKind("ttl")).toBe("TTL");
});

test("formats ordinals", () => {
  expect([1, 2, 3, 4, 11, 12, 13, 21, 111, 112].map(formatOrdinal)).toEqual([
    "1st",
    "2nd",
    "3rd",
    "4th",
    "11th",
    "12th",
    "13th",
    "21st",
    "111th",
    "112th",
  ]);
});

test("joins a list with commas and a final 'and'", () => {
  expect([[], ["a"], ["a", "b"], ["a", "b", "c"]].map(formatList)).toEqual(["", "a", "a and b", "a, b and c"]);
});

test("formats counts with thousands separators", () => {
  expect([formatCount(100_000), pluralize(1, "znode"), pluralize(3_000, "znode")]).toEqual([
    "100,000",
    "1 znode",
    "3,000 znodes",
  ]);
});

test("shows a decimal place only for fractions below 10", () => {
  expect([0, 0.42, 3, 9.96, 34.6, 1_234.5].map(formatDecimal)).toEqual(["0", "0.4", "3", "10", "35", "1,235"]);
});

test("formats sizes in binary units", () => {
  expect([0, 148, 1024, 1536, 65_536, 1_048_576, 1_500_000, 412 * 2 ** 20, 7.8 * 2 ** 30].map(formatBytes)).toEqual([
    "0 B",
    "148 B",
    "1 KiB",
    "1.5 KiB",
    "64 KiB",
    "1 MiB",
    "1.4 MiB",
    "412 MiB",
    "7.8 GiB",
  ]);
});

test("rounds a duration to a precision that suits its length", () => {
  expect([-5, 0.4, 6, 949, 4_000, 4_212, 12_400, 59_700, 7_800_000, 200_000_000].map(formatDuration)).toEqual([
    "0 ms",
    "0.4 ms",
    "6 ms",
    "949 ms",
    "4 s",
    "4.2 s",
    "12 s",
    "1 min",
    "2 h 10 min",
    "2 days",
  ]);
});

test("rounds an age down to a whole unit", () => {
  expect([-5, 900, 12_900, 130_000, 7_800_000, 200_000_000].map(formatAge)).toEqual([
    "0 s",
    "0 s",
    "12 s",
    "2 min",
    "2 h",
    "2 days",
  ]);
  expect([400, 7_900].map(formatTimeAgo)).toEqual(["just now", "7 s ago"]);
});

test("shows tenths of a second only near the end of a countdown", () => {
  expect([-5, 400, 4_000, 32_400, 300_000].map(formatCountdown)).toEqual(["0.0 s", "0.4 s", "4.0 s", "32 s", "5 min"]);
});

test("shows a range of durations as one value if its ends are equal", () => {
  expect([formatDurationRange(2_700, 6_000), formatDurationRange(4_000, 4_000)]).toEqual(["2.7–6 s", "4 s"]);
});

test("a zxid keeps all its digits, and other text is left unchanged", () => {
  expect(["0x500001a2f", "0xffffffffffffffff", "<b>"].map(formatZxid)).toEqual([
    "0x500001a2f",
    "0xffffffffffffffff",
    "<b>",
  ]);
});

describe("paths", () => {
  test("splits and joins paths", () => {
    expect(parentOf("/a/b")).toBe("/a");
    expect(parentOf("/a")).toBe("/");
    expect(parentOf("/")).toBe("/");
    expect(nameOf("/a/b")).toBe("b");
    expect(joinPath("/", "a")).toBe("/a");
    expect(ancestorsOf("/a/b/c")).toEqual(["/", "/a", "/a/b"]);
    expect(ancestorsOf("/")).toEqual([]);
    expect(isUnder("/ab", "/a")).toBe(false);
    expect(isUnder("/a/b", "/a")).toBe(true);
  });

  test.each(["/", "/a", "/a b/ü", "/..."])("accepts %j", (path) => expect(getPathError(path)).toBe(""));

  test.each([
    ["", "Enter a path"],
    ["a", "must start with"],
    ["/a/", "must not end"],
    ["/a//b", "'//'"],
    ["/a/../b", "relative"],
    ["/.", "relative"],
    ["/a\u0000b", "\\u0000"],
    ["/a\ue000", "\\uE000"],
    // The limit is 16,000 characters after percent-encoding, which turns the slash into three characters.
    [`/${"x".repeat(15_998)}`, "16,001 characters"],
  ])("rejects %j", (path, message) => expect(getPathError(path)).toContain(message));
});

test("subscription keys are percent-encoded in the same way as on the backend", () => {
  // The arguments are the path, offset, order and filter. The limit is always 200 children.
  expect(childrenTopic("/", 0)).toBe("children?path=%2F&offset=0&limit=200");
  expect(childrenTopic("/a b/ü'()", 400, "newest", "x&y")).toBe(
    "children?path=%2Fa%20b%2F%C3%BC%27%28%29&offset=400&limit=200&order=newest&filter=x%26y",
  );
  expect(znodeTopic("/100%#?")).toBe("znode?path=%2F100%25%23%3F");
});
