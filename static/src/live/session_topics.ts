// Builds the keys of the topics about sessions. A topic is a value that the browser subscribes to, and its key is a
// name with a query string. The server's counterpart of this file is zkbridge/protocol/topics.py.
import { encode, type TopicKey } from "./topics";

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
