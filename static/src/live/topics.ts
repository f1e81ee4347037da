// The keys of topics and the types of their values. A topic is a value that the browser subscribes to and the backend
// keeps up to date. The backend's counterpart to this file is zkbridge/protocol/topics.py.
import type { TopicValues } from "./protocol";

export type TopicName = keyof TopicValues;

/** A topic name with optional parameters, such as "status" or "znode?path=%2F". */
export type TopicKey<Name extends TopicName = TopicName> = Name | `${Name}?${string}`;

/** The type of a topic's value: `TopicValue<"znode?path=%2F">` is `Znode`. */
export type TopicValue<Key extends TopicKey> = Key extends `${infer Name extends TopicName}?${string}`
  ? TopicValues[Name]
  : TopicValues[Key & TopicName];

export type ChildOrder = "name" | "number" | "newest" | "size";

export type SearchScope = "path" | "data";
export type SearchMode = "substring" | "glob" | "regex";

/** The page size of a list of children. */
export const CHILD_ROWS = 200;

export function childrenTopic(
  path: string,
  offset: number,
  order: ChildOrder = "name",
  filter = "",
  limit = CHILD_ROWS,
): TopicKey<"children"> {
  let query = `path=${encode(path)}&offset=${offset}&limit=${limit}`;
  if (order !== "name") query += `&order=${order}`;
  if (filter !== "") query += `&filter=${encode(filter)}`;
  return `children?${query}`;
}

export function znodeTopic(path: string): TopicKey<"znode"> {
  return `znode?path=${encode(path)}`;
}

export function searchTopic(text: string, scope: SearchScope, mode: SearchMode, limit: number): TopicKey<"search"> {
  return `search?q=${encode(text)}&in=${scope}&mode=${mode}&limit=${limit}`;
}

/** Percent-encodes like Python's quote(…, safe=''). encodeURIComponent leaves !'()* unchanged. */
export function encode(value: string): string {
  // encodeURIComponent throws on a lone surrogate, so replace each with U+FFFD.
  const wellFormed = value.replace(/\p{Cs}/gu, "\ufffd");
  return encodeURIComponent(wellFormed).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
