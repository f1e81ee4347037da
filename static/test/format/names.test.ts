import { render } from "lit";
import { expect, test } from "vitest";
import { decodeUrlName, escapeInvisible, renderZnodePath, splitEscapedRuns } from "../../src/format/names";
import { random } from "../features/tree/random";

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

test.each([
  ["dubbo%3A%2F%2Fh%3A1%2Fa%3Fb%3D%E2%80%AEc", "dubbo://h:1/a?b=\\u202Ec"],
  ["dubbo%3A%2F%2Fh%", "dubbo%3A%2F%2Fh%"],
  ["a%20b", "a%20b"],
])("only a valid encoded URL is decoded: %j", (name, expected) => {
  expect(escapeInvisible(decodeUrlName(name))).toBe(expected);
});
