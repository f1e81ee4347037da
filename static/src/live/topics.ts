// The keys of topics and the types of their values. The backend's counterpart is zkbridge/protocol/topics.py.
import type { Group, TopicValues } from "./protocol";

type TopicName = keyof TopicValues;

/** A topic name with optional parameters, such as "status" or "znode?path=%2F". */
export type TopicKey<Name extends TopicName = TopicName> = Name | `${Name}?${string}`;

/** The type of a topic's value: `TopicValue<"znode?path=%2F">` is `Znode`. */
export type TopicValue<Key extends TopicKey> = Key extends `${infer Name extends TopicName}?${string}`
  ? TopicValues[Name]
  : TopicValues[Key & TopicName];

export type ChildOrder = "name" | "number" | "newest" | "size";

type SearchScope = "path" | "data";
export type SearchMode = "substring" | "glob" | "regex";

/** The page size of a list of children. */
export const CHILD_ROWS = 200;

export function childrenTopic(
  path: string,
  offset: number,
  order: ChildOrder = "name",
  filter = "",
  requestedAt = 0,
): TopicKey<"children"> {
  let query = `path=${encode(path)}&offset=${offset}&limit=${CHILD_ROWS}`;
  if (order !== "name") query += `&order=${order}`;
  if (filter !== "") query += `&filter=${encode(filter)}`;
  if (requestedAt) query += `&list_all=${requestedAt}`;
  return `children?${query}`;
}

export function previewsTopic(paths: readonly string[]): TopicKey<"previews"> {
  return `previews?paths=${encode(paths.join("\n"))}`;
}

export function znodeTopic(path: string): TopicKey<"znode"> {
  return `znode?path=${encode(path)}`;
}

/** Returns the key for a group's members, or null if the `groups` topic has all of them. */
export function membersTopic(group: Group | undefined): TopicKey<"members"> | null {
  // The recorder encodes the path in the same way.
  return group?.unlisted_count ? `members?group=${encodeURIComponent(group.path)}` : null;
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

export const SESSION_ORDERS = [
  "name",
  "server",
  "client",
  "requests",
  "watches",
  "ephemeral_count",
  "expires",
  "timeout",
  "newest",
] as const;
export type SessionOrder = (typeof SESSION_ORDERS)[number];

/**
 * The sessions to list: all, those that own ephemeral znodes, those that are members of a group such as an election, or
 * those without a connection.
 */
export const SESSION_SUBSETS = ["all", "owning", "members", "unconnected"] as const;
export type SessionSubset = (typeof SESSION_SUBSETS)[number];

/** The number of rows that are shown at a time. */
export const SESSIONS_PER_PAGE = 50;

export interface SessionsQuery {
  offset: number;
  order: SessionOrder;
  reverse: boolean;
  filter: string;
  show: SessionSubset;
}

/** Returns the key for one page of the session list. */
export function sessionsTopic({ offset, order, reverse, filter, show }: SessionsQuery): TopicKey<"sessions"> {
  let query = `offset=${offset}&limit=${SESSIONS_PER_PAGE}`;
  if (order !== "name") query += `&order=${order}`;
  if (reverse) query += "&reverse=yes";
  if (filter) query += `&filter=${encode(filter)}`;
  if (show !== "all") query += `&show=${show}`;
  return `sessions?${query}`;
}

/** Returns the key for one session, with a preview of what expiring it would do. */
export function sessionTopic(id: string): TopicKey<"session"> {
  return `session?id=${encode(id)}`;
}
