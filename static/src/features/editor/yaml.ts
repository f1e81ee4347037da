// Validates and formats YAML. The parser is large, so this module is loaded on demand.
import {
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isScalar,
  LineCounter,
  type Node,
  parseAllDocuments,
  visit,
  YAMLParseError,
} from "yaml";
import { CONTROL_CHARACTER } from "../../format/content";
import { describeDuplicateKey, type FormatResult, type SyntaxIssue } from "./syntax";

/** Longer text is not formatted, because that would block the page. */
const MAX_TEXT_LENGTH = 200_000;
/** Protects against exponential alias expansion ("billion laughs"). */
const MAX_ALIAS_COUNT = 1_000;

export function findYamlIssues(text: string): SyntaxIssue[] {
  const control = text.search(CONTROL_CHARACTER); // This parser accepts them, but YAML and SnakeYAML do not.
  if (control >= 0) return [{ from: control, to: control + 1, message: "YAML cannot contain a control character." }];
  return parseDocuments(text, "core")
    .flatMap(({ errors }) => errors)
    .map(({ pos: [from, to], message }) => ({ from, to: Math.max(to, from), message: stripLocation(message) }));
}

/** Formats YAML and keeps its comments. Returns an error if the result would not parse to the same values. */
export function formatYaml(text: string): FormatResult {
  if (text.length > MAX_TEXT_LENGTH) return { error: "The data is too large." };
  // With this schema, every scalar is a string. Any other would write 0644 as 644, which YAML 1.1 reads differently.
  const documents = parseDocuments(text, "failsafe");
  if (!documents.length) return { text }; // There are only comments.
  const [firstError] = documents.flatMap(({ errors }) => errors);
  if (firstError) return { error: stripLocation(firstError.message) };
  try {
    if (documents.some((document) => hasAmbiguousBlock(document, text)))
      return { error: "Parsers disagree about the whitespace of one of its block scalars." };
    let formatted = documents.map((document) => document.toString({ lineWidth: 0 })).join("");
    // For libyaml, a final newline would become part of a block scalar.
    if (text.slice(text.lastIndexOf("\n") + 1).trim()) formatted = formatted.replace(/\n$/, "");
    const isEquivalent = serializeValues(parseDocuments(formatted, "failsafe")) === serializeValues(documents);
    return isEquivalent ? { text: formatted } : { error: "Formatting would change its meaning." };
  } catch {
    return { error: "The YAML formatter failed." };
  }
}

/** Whether a block scalar is the whole document, or has a line of only spaces. libyaml would read the result differently. */
function hasAmbiguousBlock(document: Document, text: string): boolean {
  let isAmbiguous = false;
  visit(document, {
    Scalar(_, node) {
      if (!node.type?.startsWith("BLOCK")) return;
      const [start, end] = node.range!;
      const nextLineEnd = text.indexOf("\n", end) + 1 || text.length;
      isAmbiguous ||= node === document.contents || /^[ \t]+$/m.test(text.slice(start, nextLineEnd));
    },
  });
  return isAmbiguous;
}

function parseDocuments(text: string, schema: "core" | "failsafe"): Document[] {
  const documents = parseAllDocuments(text, {
    lineCounter: new LineCounter(),
    schema,
    resolveKnownTags: schema === "core",
    intAsBigInt: true,
    keepSourceTokens: false,
    prettyErrors: true,
    uniqueKeys: false, // This check takes quadratic time: over a minute for 15,000 keys.
  });
  for (const document of documents) if (!document.errors.length) reportKeysAndAliases(document);
  return documents;
}

/** Reports duplicate keys, and aliases without an earlier anchor. The parser finds those only when it builds values. */
function reportKeysAndAliases(document: Document): void {
  const anchors = new Set<string | undefined>();
  const report = ({ range }: Node, code: ErrorCode, message: string) =>
    document.errors.push(new YAMLParseError([range![0], range![1]], code, message));
  visit(document, {
    Node(_, node) {
      if (isAlias(node) && !anchors.has(node.source))
        report(node, "BAD_ALIAS", "This alias has no anchor. Put text that starts with * in quotes.");
      anchors.add(node.anchor);
      const seen = new Set();
      for (const { key } of isMap(node) ? node.items : []) {
        if (!isScalar(key) || key.value === "<<") continue;
        if (seen.has(key.value)) report(key, "DUPLICATE_KEY", describeDuplicateKey(String(key.value)));
        seen.add(key.value);
      }
    },
  });
}

/** Serializes documents for comparison, including the order of keys. */
function serializeValues(documents: readonly Document[]): string {
  const values = documents.map((document): unknown =>
    document.toJS({ maxAliasCount: MAX_ALIAS_COUNT, mapAsMap: true }),
  );
  return JSON.stringify(values, (_, value: unknown) => (value instanceof Map ? [...value] : value));
}

/** Removes the position and the source excerpt from a message, because the editor shows them itself. */
function stripLocation(message: string): string {
  return message.replace(/ at line \d+, column \d+:?[^]*$/, "").replace(/\s*[:.]?\s*$/, ".");
}
