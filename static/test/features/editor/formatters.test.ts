// Another parser must read the same values before and after formatting. test_xml.py does the same for XML.
import { CORE_SCHEMA, loadAll, YAML11_SCHEMA } from "js-yaml";
import { expect, test } from "vitest";
import type { ApiClient } from "../../../src/api/client";
import type { Syntax } from "../../../src/features/editor/syntax";
import { formatText } from "../../../src/features/editor/syntax_tools";
import { random as createRandom, type Random } from "../tree/random";

const ROUND_COUNT = 400;

const YAML_SCALARS = [
  `0644 012389 12e4567 0o17 0x1F +1 1_000 1.10 .5 .NaN 1:30 2001-12-14 yes No ~ Null TRUE '1' "0644" é`.split(" "),
  ["", "a  b", "'a  b'", "!!str 1", "!!int 0644", "[010,  on]", "{a: 1e3,  b: }", "1   # why", '"\\u00e9"'],
  ["|\n a\n   b", "|+\n a\n", ">\n a\n b\n\n c", ">-\n a\n   b", "a\n b", '"a\n\n b"', "'a\n b'"],
].flat();
const JSON_SCALARS = ["1.10", "-0", "1E400", "12345678901234567890", "null", '"a, \\" {b}\\\\"', '"\u00a0\u2028"'];

const format = async (text: string, syntax: Syntax) => (await formatText(text, syntax, {} as ApiClient)).text;

function generateYaml(random: Random, indentation = ""): string {
  const isList = random.below(2);
  const inner = indentation + " ".repeat(2 + random.below(3));
  return Array.from({ length: 1 + random.below(3) }, (_, index) => {
    const start = indentation + (isList ? "-" : `0${index}:`);
    if (inner.length < 9 && !random.below(3)) return `${start}\n${generateYaml(random, inner)}`;
    return `${start}  ${YAML_SCALARS[random.below(YAML_SCALARS.length)]!.replaceAll("\n ", `\n${inner}`)}\n`;
  }).join("");
}

function generateJson(random: Random, depth = 0): string {
  if (random.below(4) < depth) return JSON_SCALARS[random.below(JSON_SCALARS.length)]!;
  const values = Array.from({ length: random.below(4) }, () => generateJson(random, depth + 1));
  return random.below(2) ? `[${values.join(" ,\r\n")}]` : `{ ${values.map((value, n) => `"${n}":${value}`).join()}}`;
}

test("YAML keeps its values in versions 1.1 and 1.2", async () => {
  const random = createRandom(1);
  let formattedCount = 0;
  for (let round = 0; round < ROUND_COUNT; round += 1) {
    const text = ["", "---\n", "# top\n", "%YAML 1.1\n---\n", "a: 1\n---\n"][random.below(5)] + generateYaml(random);
    const formatted = await format(text, "yaml");
    if (formatted === undefined) continue;
    formattedCount += 1;
    for (const schema of [CORE_SCHEMA, YAML11_SCHEMA])
      expect([text, loadAll(formatted, { schema })]).toEqual([text, loadAll(text, { schema })]);
  }
  expect(formattedCount).toBeGreaterThan(0.8 * ROUND_COUNT);
});

test.each([
  ["a:   [0644,012389,12e4567]\n", "a: [ 0644, 012389, 12e4567 ]\n"],
  ["# only\n# comments\n", "# only\n# comments\n"],
  ['a:   "\\u00e9"\n', undefined],
  ["a:   |\n    x", "a: |\n  x"],
  ["|\n  1:30\n", undefined],
  ["k: |2\n   x\n   \n", undefined],
  ["a: {b: 1, b: 2}\n", undefined],
])("YAML %j changes only in whitespace, or is refused", async (text, expected) => {
  expect(await format(text, "yaml")).toBe(expected);
});

test("JSON keeps its values", async () => {
  const random = createRandom(2);
  for (let round = 0; round < ROUND_COUNT; round += 1) {
    const text = generateJson(random);
    expect(JSON.parse((await format(text, "json"))!)).toEqual(JSON.parse(text));
  }
});

test("hex keeps its bytes", async () => {
  const random = createRandom(3);
  const bytes = Array.from({ length: ROUND_COUNT }, () => random.below(256));
  const text = bytes.map((byte) => byte.toString(16).toUpperCase().padStart(2, "0") + " ".repeat(random.below(3)));
  const formatted = await format(text.join(""), "hex");
  expect(formatted!.match(/\S\S/g)!.map((digits) => parseInt(digits, 16))).toEqual(bytes);
});
