// Where the user is in the dashboard: the open page and the selected item.

/** What the inspector (the details panel) shows. A node is a client process in the overview's diagram. */
export type Selection =
  { kind: "node"; id: string } | { kind: "server"; id: string } | { kind: "znode"; path: string } | null;

export type PageName =
  "overview" | "znodes" | "servers" | "sessions" | "health" | "usage" | "clusters" | "lab" | "classroom";
