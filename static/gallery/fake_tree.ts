// An in-memory znode tree that stands in for the backend in the gallery and the tests.
//
// Components subscribe to topics, which are named live values such as "znode?path=%2F". The tree answers each
// subscription with a snapshot (the topic's complete value), and sends another whenever the value may have changed.
import { TopicStore } from "../src/live/store";
import type { Children, DeletedChild, Hit, Row, Search, Znode } from "../src/live/protocol";
import { sequenceNumber } from "../src/format/names";
import { joinPath, nameOf, parentOf } from "../src/format/paths";

interface StoredZnode {
  row: Row;
  data: Uint8Array;
  creationIndex: number;
}

interface ChangeOptions {
  /** Whether subscribers see the change happen. */
  notify: boolean;
}

/** How long a deleted znode stays in its parent's list. */
const DELETED_CHILD_LIFETIME_MS = 10_000;

/** How much of a znode's data the `znode` topic includes. */
const PREVIEW_BYTES = 65_536;

/** An arbitrary number of transactions between a znode's czxid and mzxid, so that the two differ. */
const MZXID_OFFSET = 14;

export class FakeTree {
  readonly store: TopicStore;
  /** The currently subscribed topics. */
  readonly open = new Set<string>();
  subscribeCount = 0;
  searchDurationMs = 300;
  /** Supplies the data of other topics. Returns null for a topic that it does not know. */
  getOtherTopic: (name: string, query: URLSearchParams) => object | null = () => null;
  /** All znodes, by the parent's path and then by name. */
  private readonly children = new Map<string, Map<string, StoredZnode>>([["/", new Map()]]);
  private readonly deletedChildren = new Map<string, Map<string, DeletedChild>>();
  private readonly sortCache = new Map<string, { revision: number; names: string[] }>();
  /** A counter for each parent that increases when a child changes. It invalidates `sortCache`. */
  private readonly revisions = new Map<string, number>();
  /** The sequence number of the last frame of each topic. */
  private readonly seqs = new Map<string, number>();
  private createdCount = 0;

  constructor(
    private readonly now: () => number,
    public responseDelayMs = 4,
  ) {
    this.store = new TopicStore((op, topic) => {
      if (op === "unsubscribe") this.open.delete(topic);
      else {
        this.open.add(topic);
        this.subscribeCount += 1;
        setTimeout(() => this.sendSnapshot(topic), this.responseDelayMs);
      }
    });
    this.store.opened();
  }

  /** Adds a znode without notifying subscribers, as if it had always existed. */
  add(path: string, overrides: Partial<Row> = {}, data: string | Uint8Array = ""): void {
    this.insert(path, overrides, data, { notify: false });
  }

  /** Adds a znode as a live change: subscribers are notified, and the row is marked as just created. */
  create(path: string, overrides: Partial<Row> = {}, data: string | Uint8Array = ""): void {
    this.insert(path, overrides, data, { notify: true });
  }

  private insert(path: string, overrides: Partial<Row>, data: string | Uint8Array, { notify }: ChangeOptions): void {
    const parent = parentOf(path);
    const name = nameOf(path);
    const bytes = typeof data === "string" ? new TextEncoder().encode(data) : data;
    const row: Row = {
      name,
      kind: "persistent",
      sequential: sequenceNumber(name) !== null,
      size: bytes.length,
      ...overrides,
    };
    if (notify) Object.assign(row, { changed_at: this.now(), change: "created" });
    const siblings = this.children.get(parent) ?? new Map<string, StoredZnode>();
    this.children.set(parent, siblings.set(name, { row, data: bytes, creationIndex: (this.createdCount += 1) }));
    this.deletedChildren.get(parent)?.delete(name);
    this.updateChildCount(parent, { notify });
    this.recordChange(path, { notify });
  }

  write(path: string, data: string): void {
    const znode = this.children.get(parentOf(path))?.get(nameOf(path));
    if (!znode) return;
    znode.data = new TextEncoder().encode(data);
    znode.row = {
      ...znode.row,
      size: znode.data.length,
      version: (znode.row.version ?? 0) + 1,
      changed_at: this.now(),
      change: "data",
    };
    this.recordChange(path);
  }

  remove(path: string): void {
    const parent = parentOf(path);
    const znode = this.children.get(parent)?.get(nameOf(path));
    if (!znode) return;
    this.children.get(parent)?.delete(znode.row.name);
    const deletedChildren = this.deletedChildren.get(parent) ?? new Map<string, DeletedChild>();
    const deletedChild: DeletedChild = {
      name: znode.row.name,
      kind: znode.row.kind,
      at: this.now(),
      ...(znode.row.owner_name ? { owner_name: znode.row.owner_name } : {}),
    };
    this.deletedChildren.set(parent, deletedChildren.set(deletedChild.name, deletedChild));
    setTimeout(() => {
      if (deletedChildren.get(deletedChild.name) === deletedChild) deletedChildren.delete(deletedChild.name);
      this.recordChange(path);
    }, DELETED_CHILD_LIFETIME_MS);
    this.updateChildCount(parent, { notify: true });
    this.recordChange(path);
  }

  private updateChildCount(parent: string, { notify }: ChangeOptions): void {
    const znode = this.children.get(parentOf(parent))?.get(nameOf(parent));
    if (!znode || parent === "/") return;
    znode.row = {
      ...znode.row,
      children: this.children.get(parent)?.size ?? 0,
      ...(notify ? { changed_at: this.now(), change: "children" as const } : {}),
    };
  }

  /** Invalidates the cached order of the znode's siblings, and sends new snapshots of the affected topics. */
  private recordChange(path: string, { notify }: ChangeOptions = { notify: true }): void {
    const parent = parentOf(path);
    this.revisions.set(parent, (this.revisions.get(parent) ?? 0) + 1);
    if (!notify) return;
    for (const topic of this.open) {
      const topicPath = new URLSearchParams(topic.slice(topic.indexOf("?"))).get("path");
      if (topicPath === path || topicPath === parent || topicPath === parentOf(parent)) this.sendSnapshot(topic);
    }
  }

  private sendSnapshot(topic: string): void {
    if (!this.open.has(topic)) return;
    const [name = ""] = topic.split("?");
    const query = new URLSearchParams(topic.slice(topic.indexOf("?")));
    const otherData = this.getOtherTopic(name, query);
    if (otherData) return this.publish(topic, otherData);
    switch (name) {
      case "children":
        return this.publish(topic, this.listChildren(query));
      case "znode":
        return this.publish(topic, this.describeZnode(query.get("path") ?? "/"));
      case "search":
        return this.sendSearchResults(topic, query);
    }
  }

  private publish(topic: string, data: object): void {
    const seq = (this.seqs.get(topic) ?? 0) + 1;
    this.seqs.set(topic, seq);
    this.store.handleFrame({ type: "snapshot", topic, epoch: 1, seq, data });
  }

  /** Sends partial results now, and the complete results after `searchDurationMs`. */
  private sendSearchResults(topic: string, query: URLSearchParams): void {
    if (query.get("mode") === "regex" && !parseRegex(query.get("q") ?? "")) return this.sendRegexError(topic);
    const completeResults = this.search(query, { progress: 1 });
    this.publish(topic, this.search(query, { progress: 0.4 }));
    setTimeout(() => {
      if (this.open.has(topic)) this.publish(topic, completeResults);
    }, this.searchDurationMs);
  }

  private sendRegexError(topic: string): void {
    const text = "The regular expression is not valid: missing ): (.";
    this.store.handleFrame({
      type: "error",
      topic,
      problem: { code: "bad-query", message: text, hint: "Use RE2 syntax." },
    });
  }

  /** Returns the results after `progress` (0 to 1) of the tree has been searched. */
  private search(query: URLSearchParams, { progress }: { progress: number }): Search {
    const searchText = query.get("q") ?? "";
    const pattern = query.get("mode") === "regex" ? new RegExp(searchText) : globToRegex(searchText);
    const inData = query.get("in") === "data";
    const limit = Number(query.get("limit"));
    const all = [...this.children].flatMap(([parent, znodes]) =>
      [...znodes.values()].map((znode) => ({ path: joinPath(parent, znode.row.name), znode })),
    );
    const searched = Math.round(all.length * progress);
    const hits: Record<string, Hit> = {};
    let matchCount = 0;
    for (const { path, znode } of all.slice(0, searched)) {
      const text = inData ? new TextDecoder().decode(znode.data.subarray(0, 200)) : path;
      const match = pattern.exec(text);
      if (!match) continue;
      if (matchCount < limit)
        hits[matchCount] = {
          path,
          kind: znode.row.kind,
          start: match.index,
          end: match.index + match[0].length,
          ...(inData ? { text } : {}),
        };
      matchCount += 1;
    }
    const isDone = progress === 1;
    return {
      hits,
      searched,
      total: all.length,
      ...(isDone ? { done: true } : {}),
      ...(isDone && matchCount > limit ? { truncated: true } : {}),
      ...(inData ? { preview: 1024 } : {}),
    };
  }

  private listChildren(query: URLSearchParams): Children {
    const path = query.get("path") ?? "/";
    const offset = Number(query.get("offset"));
    const limit = Number(query.get("limit"));
    const allNames = this.getSortedNames(path, query.get("order") ?? "name", query.get("filter") ?? "");
    const pageNames = allNames.slice(offset, offset + limit);
    const siblings = this.children.get(path);
    const rows = Object.fromEntries(pageNames.map((name) => [name, siblings!.get(name)!.row]));
    const deleted = Object.fromEntries(this.deletedChildren.get(path) ?? []);
    return { path, exists: true, total: allNames.length, offset, order: pageNames, rows, deleted };
  }

  private getSortedNames(path: string, sortBy: string, filter: string): string[] {
    const key = `${path} ${sortBy} ${filter}`;
    const revision = this.revisions.get(path) ?? 0;
    const cached = this.sortCache.get(key);
    if (cached?.revision === revision) return cached.names;
    const znodes = [...(this.children.get(path)?.values() ?? [])].filter(({ row }) => row.name.includes(filter));
    // Ties are broken by name below. `|| 0` replaces the NaN that results if neither name has a sequence number.
    const comparators: Record<string, (a: StoredZnode, b: StoredZnode) => number> = {
      name: () => 0,
      number: (a, b) => (sequenceNumber(a.row.name) ?? Infinity) - (sequenceNumber(b.row.name) ?? Infinity) || 0,
      newest: (a, b) => b.creationIndex - a.creationIndex,
      size: (a, b) => (b.row.size ?? 0) - (a.row.size ?? 0),
    };
    znodes.sort((a, b) => comparators[sortBy]!(a, b) || (a.row.name < b.row.name ? -1 : 1));
    const names = znodes.map(({ row }) => row.name);
    this.sortCache.set(key, { revision, names });
    return names;
  }

  private describeZnode(path: string): Znode {
    const root: StoredZnode = {
      row: { name: "", kind: "persistent", children: this.children.get("/")?.size ?? 0 },
      data: new Uint8Array(),
      creationIndex: 0,
    };
    const znode = path === "/" ? root : this.children.get(parentOf(path))?.get(nameOf(path));
    if (!znode) return { path, exists: false };
    const { row, data, creationIndex } = znode;
    const preview = data.subarray(0, PREVIEW_BYTES);
    const children = row.children ?? 0;
    return {
      path,
      exists: true,
      kind: row.kind,
      sequential: row.sequential ?? false,
      unreadable: row.unreadable ?? false,
      redacted: row.redacted ?? false,
      preview: row.redacted ? 0 : preview.length,
      data: row.redacted ? "" : btoa(String.fromCharCode(...preview)),
      owner_name: row.owner_name ?? "",
      is_leader: row.is_leader ?? false,
      summary: row.owner_name
        ? `An ephemeral znode owned by ${row.owner_name}.`
        : `${row.kind === "ephemeral" ? "An" : "A"} ${row.kind ?? "persistent"} znode with ${children} children.`,
      stat: {
        czxid: zxid(creationIndex),
        mzxid: zxid(creationIndex + MZXID_OFFSET + (row.version ?? 0)),
        pzxid: zxid(creationIndex),
        ctime: this.now() - 90_000,
        mtime: this.now() - 660_000,
        version: row.version ?? 0,
        cversion: 0,
        aversion: 0,
        owner: row.owner ?? "0x0",
        data_length: data.length,
        children,
      },
      // Mostly fixed sample text, which need not agree with `stat`.
      stat_fields: [
        {
          field: "czxid",
          value: "0x500001a21",
          description: "Transaction 6,689 of epoch 5 created this znode.",
        },
        {
          field: "version",
          value: String(row.version ?? 0),
          description: "The data has been written 7 times since creation.",
        },
        {
          field: "ephemeralOwner",
          value: "0x200003a7c5e0004",
          description:
            "Ephemeral: owned by session 0x200003a7c5e0004 (node-4), and deleted when that session closes or " +
            "expires.",
        },
        {
          field: "numChildren",
          value: String(children),
          description: children ? "" : "An ephemeral znode cannot have children.",
        },
      ],
    };
  }

  /** Builds a tree like the demo's. /tasks has 100,000 children, and /hostile has names that need escaping. */
  static sample(now: () => number): FakeTree {
    const tree = new FakeTree(now);
    for (const path of [
      "/election",
      "/service_registry",
      "/tasks",
      "/assign",
      "/config",
      "/zookeeper",
      "/hostile",
      "/deep",
    ])
      tree.add(path);
    tree.add("/service_registry", { kind: "container" });
    const names = ["node-5", "node-6", "node-4", "node-7", "node-3", "node-1"];
    names.forEach((owner, index) =>
      tree.add(
        `/election/c_${formatSequence(index + 4)}`,
        { kind: "ephemeral", owner_name: owner, is_leader: index === 0 },
        `10.0.0.${index}:9000`,
      ),
    );
    ["node-3", "node-5", "node-4"].forEach((owner, index) =>
      tree.add(
        `/service_registry/n_${formatSequence(index + 11)}`,
        { kind: "ephemeral", owner_name: owner },
        '{"host":"10.0.0.3","port":9003}',
      ),
    );
    for (let index = 0; index < 100_000; index += 1)
      tree.add(`/tasks/task-${formatSequence(index)}`, {}, index % 7 ? "x".repeat(index % 900) : "");
    for (let index = 1; index < 5; index += 1) {
      tree.add(`/assign/worker-${index}`);
      tree.add(`/assign/worker-${index}/task-${formatSequence(index)}`);
    }
    tree.write(
      "/config",
      '{"queue":"/tasks","batch_size":20,"retry":{"max":3,"backoff_ms":250},' +
        '"leader_lease_ms":2000,"id":9007199254740993,"drain_on_stop":true,"empty":[]}',
    );
    tree.add("/config/rollout", { kind: "ttl" }, "canary");
    tree.add("/config/secret", { unreadable: true });
    tree.add("/config/keys", { redacted: true }, "opensesame");
    tree.add(
      "/config/blob",
      {},
      Uint8Array.from({ length: 70_000 }, (_, index) => (index * 37) & 255),
    );
    tree.add("/config/long", {}, Array.from({ length: 900 }, (_, index) => `key.${index} = value ${index}`).join("\n"));
    for (const name of [
      "<img src=x onerror=alert(1)>",
      "a\u202egpj.exe",
      "zero\u200bwidth",
      "nb\u00a0space ",
      "שלום",
      "{{7*7}}",
      "'\"><script>alert(1)</script>",
      "__proto__",
      "constructor",
      "z͓̻̣͍a̺̫l̥̗g̫̘o",
      "a".repeat(180),
    ]) {
      tree.add(joinPath("/hostile", name), {}, `<b>${name}</b>`);
    }
    let path = "/deep";
    for (let index = 0; index < 14; index += 1) tree.add((path += `/level-${index}`));
    return tree;
  }
}

/** Returns a plausible zxid in epoch 5. */
const zxid = (counter: number): string => `0x5${(0x1a21 + counter).toString(16).padStart(8, "0")}`;

/** Converts a glob to a regular expression: "*" matches within one path segment, and "?" matches one character. */
function globToRegex(glob: string): RegExp {
  const escapedGlob = glob.replace(/[^\p{L}\p{N}*?]/gu, "\\$&");
  return new RegExp(escapedGlob.replace(/\*/g, "[^/]*").replace(/\?/g, "."));
}

function parseRegex(text: string): RegExp | null {
  try {
    return new RegExp(text);
  } catch {
    return null;
  }
}

export const formatSequence = (number: number): string => String(number).padStart(10, "0");
