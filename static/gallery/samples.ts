// Sample view states for the gallery and the tests. `sample(name)` returns one of the `SAMPLES` at the end of the file.
//
// Most samples show the demo lab, whose nodes (ZooKeeper client processes) run a leader election. A view state has:
//
// - `diagram`: the nodes. A node's `slot` is its position in the drawing, and `number` is its znode's sequence number.
// - `timeline`: one lane (row) per node, with events and spans (periods in one state). An event's `cause` is the ID of
//   an earlier event, and `delta` is the delay in ms that is displayed with it.
// - `summary`: sentences about chains of events. Each consists of `parts`, and refers to numbered steps (`marks`).
// - `groups`: the detected applications. `layout` names the recipe, and "course" is the lab's own election. `line`
//   means that members are ranked by sequence number, and `certain` is false if the recipe is ambiguous.
import { TopicStore } from "../src/live/store";
import { ENSEMBLE_SAMPLES } from "./ensembles";
import { APPLICATION_SAMPLES } from "./applications";
import { PathPermissions } from "../src/live/permissions";
import { type Overrides, withOverrides } from "./overrides";
import { sampleRecording } from "./recording";
import type { ConnectionStatus, Selection, ViewState } from "../src/live/view";
import type {
  Change,
  Changes,
  SummaryEntry,
  Ensemble,
  Groups,
  Lane,
  Mark,
  TimelineEvent,
  Node,
  Part,
  Quorum,
  Server,
  Span,
  Diagram,
  Status,
  Summary,
  Timeline,
  Workload,
} from "../src/live/protocol";

/** The current time in every sample. */
export const NOW = new Date(2026, 2, 3, 10, 42, 18, 300).getTime();

const ELECTION = "/election";
const TIMEOUT_MS = 4000;
/** The sequence number of the node in slot 0, in the samples that have a variable number of nodes. */
const FIRST_SEQUENCE_NUMBER = 3;

/** Formats a sequence number with ten digits, as ZooKeeper does. */
export const pad = (number: number): string => String(number).padStart(10, "0");

/** Returns the path of a candidate's znode in the lab's election. */
const candidatePath = (sequenceNumber: number): string => `${ELECTION}/c_${pad(sequenceNumber)}`;

/** Returns a healthy candidate. Slot 0 is named "node-1", slot 1 "node-2", and so on. */
export function node(slot: number, overrides: Overrides<Node> = {}): Node {
  const name = overrides.name ?? `node-${slot + 1}`;
  const number = overrides.number ?? slot;
  const defaults: Node = {
    id: `node-${slot + 1}`,
    name,
    slot,
    numeral: String(slot + 1),
    state: "alive",
    since: NOW - 240_000,
    joined_at: NOW - 240_000 + slot * 800,
    session: `0x20003a7c5e${(slot + 16).toString(16).padStart(4, "0")}`,
    timeout: TIMEOUT_MS,
    requested_timeout: 3000,
    server: String((slot % 3) + 1),
    last_seen_at: NOW - 400 - slot * 90,
    group: ELECTION,
    znode: candidatePath(number),
    number,
    connection: "connected",
    ephemerals: [candidatePath(number), `/service_registry/n_${pad(number)}`],
    pid: 4100 + slot,
    lab: true,
    actions: ["stop", "kill", "pause"],
  };
  return withOverrides(defaults, overrides);
}

/** Ranks the candidates by sequence number. The first becomes the leader, and each other watches its predecessor. */
export function chain(nodes: Node[]): Node[] {
  const queue = nodes
    .filter((node) => node.state !== "dead" && node.znode && node.number !== undefined)
    .sort((a, b) => a.number! - b.number!);
  const leader = queue[0];
  return nodes.map((node) => {
    const index = queue.indexOf(node);
    if (index < 0) return node;
    const predecessor = queue[index - 1];
    return {
      ...node,
      position: index + 1,
      ...(leader && node.state === "alive" ? { acknowledges: leader.id } : {}),
      ...(predecessor
        ? { watches: [predecessor.id] }
        : {
            leads: true,
            leads_since: node.leads_since ?? NOW - 190_000,
            elected_at: node.elected_at ?? NOW - 189_990,
          }),
    };
  });
}

export function buildDiagram(nodes: Node[], overrides: Partial<Diagram> = {}): Diagram {
  const queue = nodes.filter((node) => node.position).sort((a, b) => a.position! - b.position!);
  return {
    nodes: Object.fromEntries(nodes.map((node) => [node.id, node])),
    group: ELECTION,
    layout: "course",
    leader: queue[0]?.id ?? "",
    next: queue[1]?.id ?? "",
    slots: nodes.reduce((max, node) => Math.max(max, node.slot + 1), 0),
    // The shortest and the longest time, in ms, from killing a node until its znodes are deleted.
    expiry_low: 2700,
    expiry_high: 6000,
    ...overrides,
  };
}

/** Returns a healthy follower whose ID is `number`. */
export function server(number: number, overrides: Overrides<Server> = {}): Server {
  const defaults: Server = {
    id: String(number),
    address: `127.0.0.1:${2180 + number}`,
    role: "following",
    since: NOW - 300_000,
    version: "3.8.0",
    zxid: "0x500001a2f",
    lag: 0,
    latency: [0.8, 0.6, 2.4, 1.1, 0.9, 1.6, 3.2][number - 1] ?? 1,
    connections: [3, 2, 2, 4, 1, 0, 5][number - 1] ?? 1,
    outstanding: 0,
    znodes: 31,
    recent_latency: [0.9, 0.5, 11.2, 1, 0.8, 2.6, 4][number - 1] ?? 1,
    requests: 40 * number,
    process: "running",
    pid: 3900 + number,
    actions: ["kill"],
  };
  return withOverrides(defaults, overrides);
}

/** Returns an ensemble whose quorum and leader are derived from the servers' roles. */
export function ensemble(servers: Server[], overrides: Partial<Ensemble> = {}): Ensemble {
  const serving = servers.filter((server) => !["down", "looking", "unknown"].includes(server.role)).length;
  const required = Math.floor(servers.length / 2) + 1;
  const running = servers.filter((server) => !["down", "unknown"].includes(server.role)).length;
  const hasQuorum = serving >= required;
  const quorum: Quorum = {
    size: servers.length,
    required,
    up: running,
    fault_tolerance: Math.max(0, running - required),
    has_quorum: hasQuorum,
    message: hasQuorum
      ? `needs ${required} of ${servers.length}, can lose ${running - required || "none"}`
      : `needs ${required} of ${servers.length}, has ${running || "none"}`,
  };
  return {
    servers: Object.fromEntries(servers.map((server) => [server.id, server])),
    quorum,
    leader: servers.find((server) => server.role === "leading")?.id ?? "",
    epoch: 5,
    tick: 2000,
    ...overrides,
  };
}

const threeServers = (): Ensemble =>
  ensemble([server(1), server(2, { role: "leading" }), server(3, { zxid: "0x500001a2d", lag: 2 })]);

function status(overrides: Partial<Status> = {}): Status {
  return {
    state: "live",
    since: NOW - 300_000,
    cluster: "demo",
    epoch: 1,
    lab: true,
    zxid: "0x500001a2f",
    server: "127.0.0.1:2181",
    session: "0x10003a7c5e0001",
    timeout: 6000,
    znodes: 31,
    rate: 14,
    rates: Array.from({ length: 60 }, (_, i) => [0, 2, 1, 0, 4, 9, 3, 1][(i * 5) % 8]!),
    overhead: { watches: 1, requests: 4.2, received_bytes: 21_000, checked: 1_240 },
    ...overrides,
  };
}

const LIVE_CONNECTION: ConnectionStatus = { state: "LIVE", since: NOW - 300_000, reason: "", stale: false };

const textPart = (text: string): Part => ({ text });
const nodePart = (id: string): Part => ({ text: id, kind: "node", ref: id });
/** A reference, within a sentence, to the mark with the number `n`. */
const numeralPart = (n: number): Part => ({ text: String(n), kind: "numeral" });
const znodePart = (text: string): Part => ({ text: text.split("/").pop()!, kind: "znode", ref: text });

function indexEvents(list: TimelineEvent[]): Record<string, TimelineEvent> {
  return Object.fromEntries(list.map((event) => [event.id, event]));
}

/** Indexes spans by ID, and adds one for the ensemble's lane. */
function indexSpans(list: Span[]): Record<string, Span> {
  const ensemble: Span = { id: "seen", lane: "ensemble", start: NOW - 600_000, kind: "alive" };
  return Object.fromEntries([ensemble, ...list].map((span) => [span.id, span]));
}

/** Generates unrelated writes, so that the histogram is not empty. */
function backgroundWrites(from: number, to: number): TimelineEvent[] {
  const events: TimelineEvent[] = [];
  let seed = 7;
  // The Park-Miller generator, so that the sample is the same on every run.
  const random = (): number => (seed = (seed * 16_807) % 2_147_483_647) / 2_147_483_647;
  for (let at = from, i = 0; at < to; i++) {
    const isInBurst = i % 31 < 6;
    at += 400 + random() * (isInBurst ? 900 : 6_000);
    const isCreate = i % 3 === 0;
    if (at < to)
      events.push({
        id: `w${i}`,
        lane: "znodes",
        at,
        kind: isCreate ? "created" : "data",
        label: isCreate ? `task-${i} created` : "/config set",
        zxid: `0x5${(6000 + i).toString(16).padStart(8, "0")}`,
        path: isCreate ? `/tasks/task-${i}` : "/config",
      });
  }
  return events;
}

function lanes(nodes: Node[]): Lane[] {
  return [
    ...nodes.map((node) => ({ id: node.id, name: node.name })),
    { id: "ensemble", name: "ensemble" },
    { id: "znodes", name: "znodes" },
  ];
}

/** Returns a timeline in which nothing happens to the nodes. */
function quietTimeline(nodes: Node[]): Timeline {
  return {
    lanes: lanes(nodes),
    start: NOW - 600_000,
    events: indexEvents(backgroundWrites(NOW - 600_000, NOW)),
    spans: indexSpans(
      nodes.map(
        (node) =>
          ({
            id: `s-${node.id}`,
            lane: node.id,
            start: node.joined_at ?? NOW - 240_000,
            kind: node.leads ? "leading" : "alive",
          }) as Span,
      ),
    ),
  };
}

const EXPIRED_AT = NOW - 7_000;
const KILLED_AT = EXPIRED_AT - 4_212;

/** node-2 was the leader and was killed 11 s ago. Its session expired after 4.2 s, and node-5 took over. */
function failoverNodes(): Node[] {
  return chain([
    node(0, { number: 9, joined_at: NOW - 2_900, since: NOW - 2_900, server: "1" }),
    {
      ...node(1, { number: 3 }),
      state: "dead",
      cause: "kill -9",
      ended_at: KILLED_AT,
      since: EXPIRED_AT,
      detection_ms: 4_212,
      server: "",
      connection: "",
      actions: ["dismiss"],
    },
    node(2, { number: 8, server: "1" }),
    node(3, { number: 6, server: "2" }),
    node(4, {
      number: 4,
      server: "3",
      leads_since: EXPIRED_AT + 2,
      elected_at: EXPIRED_AT + 14,
      fired: { on: "node-2", path: candidatePath(3), at: EXPIRED_AT + 6 },
    }),
    node(5, {
      number: 5,
      server: "2",
      state: "paused",
      since: NOW - 2_100,
      expires_at: NOW + 1_900,
      expiry: "server",
      last_seen_at: NOW - 2_100,
      connection: "connected",
      actions: ["resume", "kill"],
    }),
    node(6, { number: 7, server: "3" }),
  ]);
}

function failoverTimeline(nodes: Node[]): Timeline {
  const zxid = (n: number): string => `0x500001a${n.toString(16).padStart(2, "0")}`;
  const failoverEvents: TimelineEvent[] = [
    { id: "m1", lane: "node-2", at: KILLED_AT, kind: "killed", label: "killed" },
    {
      id: "m2",
      lane: "ensemble",
      at: EXPIRED_AT,
      kind: "expired",
      label: "session expired",
      zxid: zxid(0x26),
      delta: 4_212,
      cause: "m1",
    },
    {
      id: "m3",
      lane: "znodes",
      at: EXPIRED_AT + 2,
      kind: "deleted",
      label: "c_…3 deleted",
      zxid: zxid(0x26),
      delta: 2,
      cause: "m2",
      path: candidatePath(3),
    },
    {
      id: "m3b",
      lane: "znodes",
      at: EXPIRED_AT + 2.4,
      kind: "deleted",
      label: "n_…3 deleted",
      zxid: zxid(0x26),
      delta: 2,
      cause: "m2",
      path: `/service_registry/n_${pad(3)}`,
    },
    {
      id: "m4",
      lane: "node-5",
      at: EXPIRED_AT + 6,
      kind: "watch",
      label: "watch fired",
      delta: 4,
      cause: "m3",
      path: candidatePath(3),
    },
    { id: "m5", lane: "node-5", at: EXPIRED_AT + 14, kind: "leads", label: "leads", delta: 8, cause: "m4" },
    {
      id: "m6",
      lane: "znodes",
      at: EXPIRED_AT + 17,
      kind: "deleted",
      label: "n_…4 deleted",
      zxid: zxid(0x27),
      delta: 3,
      cause: "m5",
      path: `/service_registry/n_${pad(4)}`,
    },
    {
      id: "m7",
      lane: "node-3",
      at: EXPIRED_AT + 19,
      kind: "acknowledged",
      label: "acknowledged",
      delta: 19,
      cause: "m5",
    },
    {
      id: "m8",
      lane: "node-4",
      at: EXPIRED_AT + 21,
      kind: "acknowledged",
      label: "acknowledged",
      delta: 21,
      cause: "m5",
    },
    { id: "m9", lane: "node-6", at: EXPIRED_AT + 24, kind: "acknowledged", label: "acknowledged", delta: 24 },
    { id: "m10", lane: "node-7", at: EXPIRED_AT + 26, kind: "acknowledged", label: "acknowledged", delta: 26 },
    { id: "m11", lane: "node-1", at: NOW - 2_900, kind: "session", label: "session created" },
    {
      id: "m12",
      lane: "node-1",
      at: NOW - 2_891,
      kind: "created",
      label: "znode",
      zxid: zxid(0x2c),
      delta: 9,
      cause: "m11",
      path: candidatePath(9),
    },
    { id: "m13", lane: "node-6", at: NOW - 2_100, kind: "paused", label: "paused" },
  ];
  const start = NOW - 600_000;
  const nodeSpans: Span[] = [
    { id: "a1", lane: "node-1", start: NOW - 2_900, kind: "alive" },
    { id: "a2", lane: "node-2", start: NOW - 239_000, end: KILLED_AT, kind: "leading" },
    { id: "a2s", lane: "node-2", start: KILLED_AT, end: EXPIRED_AT, kind: "unresponsive" },
    ...["node-3", "node-4", "node-7"].map((id): Span => ({
      id: `a-${id}`,
      lane: id,
      start: NOW - 238_000,
      kind: "alive",
    })),
    { id: "a5", lane: "node-5", start: NOW - 236_000, end: EXPIRED_AT + 14, kind: "alive" },
    { id: "a5l", lane: "node-5", start: EXPIRED_AT + 14, kind: "leading" },
    { id: "a6", lane: "node-6", start: NOW - 236_000, end: NOW - 2_100, kind: "alive" },
    { id: "a6p", lane: "node-6", start: NOW - 2_100, kind: "paused" },
  ];
  return {
    lanes: lanes(nodes),
    start,
    events: indexEvents([...backgroundWrites(start, KILLED_AT - 700), ...failoverEvents]),
    spans: indexSpans(nodeSpans),
  };
}

function failoverSummary(): Summary {
  const marks: Mark[] = [
    { n: 1, at: KILLED_AT, on: "node", ref: "node-2", event: "m1", label: "killed" },
    { n: 2, at: EXPIRED_AT, on: "server", ref: "2", event: "m2", label: "session expired" },
    {
      n: 3,
      at: EXPIRED_AT + 2,
      on: "znode",
      ref: candidatePath(3),
      event: "m3",
      path: candidatePath(3),
      label: "znode deleted",
    },
    { n: 4, at: EXPIRED_AT + 6, on: "node", ref: "node-5", event: "m4", label: "watch fired" },
    { n: 5, at: EXPIRED_AT + 14, on: "node", ref: "node-5", event: "m5", label: "leads" },
  ];
  const failover: SummaryEntry = {
    id: "c7",
    at: KILLED_AT,
    end: EXPIRED_AT + 26,
    marks,
    parts: [
      nodePart("node-2"),
      textPart(" was killed "),
      numeralPart(1),
      textPart(", its session expired 4.2 s later "),
      numeralPart(2),
      textPart(", ZooKeeper deleted "),
      znodePart(candidatePath(3)),
      textPart(" "),
      numeralPart(3),
      textPart(", "),
      nodePart("node-5"),
      textPart("’s watch fired "),
      numeralPart(4),
      textPart(", and it leads /election "),
      numeralPart(5),
      textPart("."),
    ],
  };
  const joined: SummaryEntry = {
    id: "c6",
    at: NOW - 236_000,
    end: NOW - 235_980,
    parts: [nodePart("node-7"), textPart(" joined /election "), numeralPart(1), textPart(".")],
    marks: [{ n: 1, at: NOW - 236_000, on: "node", ref: "node-7", label: "joined" }],
  };
  return { entries: { c6: joined, c7: failover }, order: ["c6", "c7"] };
}

function pausedSummary(id: string): Summary {
  const entry: SummaryEntry = {
    id: "c1",
    at: NOW - 2_100,
    open: true,
    parts: [
      nodePart(id),
      textPart(" was paused "),
      numeralPart(1),
      textPart(". Its session is still alive: after 4 s without a heartbeat, ZooKeeper deletes its znodes."),
    ],
    marks: [{ n: 1, at: NOW - 2_100, on: "node", ref: id, label: "paused" }],
  };
  return { entries: { c1: entry }, order: ["c1"] };
}

const EMPTY_SUMMARY: Summary = { entries: {}, order: [] };

/** Converts the timeline's writes to a change list. For variety, some are marked as uncertain or as several writes. */
function listChanges(timeline: Timeline | null): Changes {
  const writeEvents = Object.values(timeline?.events ?? {})
    .filter((event) => event.path && ["created", "deleted", "data", "gap"].includes(event.kind))
    .sort((a, b) => a.at - b.at);
  const list = writeEvents.map((event, i): Change => ({
    id: i + 1,
    at: event.at,
    kind: event.kind as Change["kind"],
    path: event.path!,
    zxid: event.zxid ?? "",
    certain: i % 9 !== 0,
    ...(event.kind === "data" ? { version: i, writes: i % 11 === 0 ? 3 : 1 } : {}),
    ...(i ? { delta: event.at - writeEvents[i - 1]!.at } : {}),
  }));
  return { changes: Object.fromEntries(list.map((change) => [String(change.id), change])), last: list.length };
}

/** The parts of a view state that a sample sets. `view` supplies defaults for the rest. */
export interface SampleParts {
  diagram?: Diagram | null;
  ensemble?: Ensemble | null;
  timeline?: Timeline | null;
  summary?: Summary | null;
  status?: Status | null;
  groups?: Groups | null;
  connection?: ConnectionStatus;
  selection?: Selection;
  playback?: ViewState["playback"];
  now?: number;
  /** Data of additional topics (named live values), for panels that have their own subscriptions. */
  topics?: Record<string, object>;
}

/** Builds a view state. Its store serves `topics`, and derives the `changes` topic from the timeline. */
export function view(
  parts: SampleParts,
  size: { width: number; height: number } = { width: 1600, height: 900 },
): ViewState {
  const timeline = parts.timeline ?? null;
  const store: TopicStore = new TopicStore((op, topic) => {
    const data = parts.topics?.[topic] ?? (topic.startsWith("changes") ? listChanges(timeline) : null);
    if (op === "subscribe" && data)
      queueMicrotask(() => store.handleFrame({ type: "snapshot", topic, epoch: 1, seq: 1, data }));
  });
  store.opened();
  const dispatch: ViewState["dispatch"] = (command) => console.info("command", JSON.stringify(command));
  return {
    pathPermissions: PathPermissions.NONE,
    availableZnodeActions: [],
    hasEditor: false,
    lab: null,
    classroom: null,
    participation: { phone: "", question: "", answer: "", address: "" },
    following: { isLeading: false, isFollowing: false, url: "" },
    status: parts.status === undefined ? status() : parts.status,
    ensemble: parts.ensemble === undefined ? threeServers() : parts.ensemble,
    diagram: parts.diagram === undefined ? buildDiagram([]) : parts.diagram,
    groups: parts.groups ?? {
      groups: {
        [ELECTION]: {
          path: ELECTION,
          kind: "election",
          layout: "course",
          members: [],
          leader: "",
          certain: true,
          line: true,
        },
      },
    },
    summary: parts.summary ?? EMPTY_SUMMARY,
    timeline,
    store,
    now: parts.now ?? NOW,
    serverNow: NOW,
    connection: parts.connection ?? LIVE_CONNECTION,
    playback: parts.playback ?? null,
    frozen: false,
    recording: sampleRecording(parts.now ?? NOW),
    group: "",
    eventChainId: null,
    selection: parts.selection ?? null,
    page: "overview",
    presentationMode: false,
    permissions: new Set([
      "node.add",
      "node.stop",
      "node.kill",
      "node.pause",
      "node.resume",
      "node.dismiss",
      "server.kill",
      "server.start",
      "session.expire",
      "watches.read",
      "ensemble.accept",
    ]),
    role: "operator",
    user: "ann",
    readOnly: false,
    clusters: [],
    label: "",
    viewers: 37,
    unreachableBridges: [],
    runningActions: new Set(),
    ...size,
    dispatch,
  };
}

function manyNodes(count: number): SampleParts {
  const nodes = chain(Array.from({ length: count }, (_, i) => node(i, { number: FIRST_SEQUENCE_NUMBER + i })));
  return { diagram: buildDiagram(nodes), timeline: quietTimeline(nodes) };
}

/** Partitioned and slow links of nodes and servers, with the matching timeline events. */
function links(): SampleParts {
  const nodes = chain([
    node(0, { number: 3 }),
    { ...node(1, { number: 4 }), link: "partitioned", connection: "suspended" },
    { ...node(2, { number: 5 }), link: "one-way partition" },
    { ...node(3, { number: 6 }), link: "slow" },
    { ...node(4, { number: 7 }), link: "partial partition" },
  ]);
  const timeline = quietTimeline(nodes);
  const list: TimelineEvent[] = [
    { id: "k1", lane: "node-2", at: NOW - 3_000, kind: "cut", label: "partitioned" },
    { id: "k2", lane: "node-2", at: NOW - 1_300, kind: "suspended", label: "connection lost" },
    { id: "k3", lane: "node-4", at: NOW - 6_000, kind: "cut", label: "link slowed" },
    { id: "k4", lane: "node-5", at: NOW - 2_000, kind: "healed", label: "link healed" },
    { id: "k5", lane: "ensemble", at: NOW - 4_000, kind: "cut", label: "server 1 partitioned from server 2" },
  ];
  const servers = threeServers();
  const withLink = (id: string, link: NonNullable<Server["link"]>): Server => ({ ...servers.servers[id]!, link });
  return {
    diagram: buildDiagram(nodes),
    ensemble: {
      ...servers,
      servers: { ...servers.servers, "1": withLink("1", "partial partition"), "2": withLink("2", "slow") },
    },
    timeline: {
      ...timeline,
      events: { ...timeline.events, ...indexEvents(list) },
    },
  };
}

/** Enough nodes to fill two rows. Two are dead, the last has just joined, and Zooscope has just reconnected. */
function crowdedDiagram(count: number): SampleParts {
  const deadSlots = [3, 8];
  const newcomerSlot = count - 1;
  const newcomerId = `node-${count}`;
  const newcomerPath = candidatePath(FIRST_SEQUENCE_NUMBER + newcomerSlot);
  const at = NOW - 3_000;
  const killed: Overrides<Node> = {
    state: "dead",
    cause: "kill -9",
    ended_at: NOW - 90_000,
    since: NOW - 86_000,
    server: "",
    connection: "",
    actions: ["dismiss"],
  };
  const nodes = chain(
    Array.from({ length: count }, (_, slot) => {
      const number = FIRST_SEQUENCE_NUMBER + slot;
      if (deadSlots.includes(slot)) return node(slot, { number, ...killed });
      if (slot === newcomerSlot) return node(slot, { number, joined_at: at, since: at });
      return node(slot, { number });
    }),
  );
  const timeline = quietTimeline(nodes);
  const list: TimelineEvent[] = [
    { id: "j1", lane: newcomerId, at, kind: "started", label: "process started" },
    {
      id: "j2",
      lane: newcomerId,
      at: at + 22,
      kind: "created",
      label: "c_ created",
      path: newcomerPath,
    },
    { id: "j3", lane: newcomerId, at: at + 25, kind: "other", label: "watches", delta: 3, cause: "j2" },
    { id: "j4", lane: "ensemble", at: at + 30, kind: "reconnected", label: "reconnected" },
  ];
  for (const event of list) timeline.events[event.id] = event;
  const marks: Mark[] = [
    { n: 1, at, on: "node", ref: newcomerId, event: "j1", label: "started" },
    {
      n: 2,
      at: at + 22,
      on: "znode",
      ref: newcomerPath,
      event: "j2",
      path: newcomerPath,
      label: "joined",
    },
    { n: 3, at: at + 25, on: "node", ref: newcomerId, event: "j3", label: "watches" },
    { n: 4, at: at + 30, on: "server", ref: "1", event: "j4", label: "reconnected" },
    { n: 5, at: at + 30, on: "znode", ref: "/lab", path: "/lab", label: "changes" },
  ];
  const entry: SummaryEntry = {
    id: "c1",
    at,
    end: at + 40,
    marks,
    parts: [
      nodePart(newcomerId),
      textPart(" was started "),
      numeralPart(1),
      textPart(" and joined /election as "),
      znodePart(newcomerPath),
      textPart(" "),
      numeralPart(2),
      textPart(". It now watches its predecessor "),
      numeralPart(3),
      textPart(". Zooscope reconnected 5 ms later "),
      numeralPart(4),
      textPart("."),
    ],
  };
  return { diagram: buildDiagram(nodes), timeline, summary: { entries: { c1: entry }, order: ["c1"] } };
}

function failover(): SampleParts {
  const nodes = failoverNodes();
  return {
    diagram: buildDiagram(nodes, {
      failover: { at: EXPIRED_AT + 14, before: "node-2", after: "node-5", detection_ms: 4_212, election_ms: 14 },
    }),
    timeline: failoverTimeline(nodes),
    summary: failoverSummary(),
    selection: { kind: "node", id: "node-4" },
  };
}

/** The leader, node-1, is paused. `expiry` says whether the server reported the session's expiry time. */
function paused(expiry: "server" | "estimated"): SampleParts {
  const nodes = chain(
    [0, 1, 2, 3, 4].map((i) =>
      i === 0
        ? node(0, { state: "paused", since: NOW - 2_100, expires_at: NOW + 1_900, expiry, actions: ["resume", "kill"] })
        : node(i),
    ),
  );
  const timeline = quietTimeline(nodes);
  timeline.events["p1"] = { id: "p1", lane: "node-1", at: NOW - 2_100, kind: "paused", label: "paused" };
  timeline.spans["s-node-1"] = {
    id: "s-node-1",
    lane: "node-1",
    start: NOW - 240_000,
    end: NOW - 2_100,
    kind: "leading",
  };
  timeline.spans["p"] = { id: "p", lane: "node-1", start: NOW - 2_100, kind: "paused" };
  return { diagram: buildDiagram(nodes), timeline, summary: pausedSummary("node-1") };
}

/** Nodes that have died in different ways, one that is unresponsive, and one that is starting. */
function dead(): SampleParts {
  const down = (cause: string, detectionMs: number | undefined): Partial<Node> => ({
    state: "dead",
    cause,
    ended_at: NOW - 60_000,
    since: NOW - 56_000,
    connection: "",
    server: "",
    actions: ["dismiss"],
    ...(detectionMs === undefined ? {} : { detection_ms: detectionMs }),
  });
  const nodes = chain([
    node(0, down("kill -9", 4_212)),
    node(1, down("stopped", 9)),
    node(2),
    node(3, { ...down("paused too long", 4_800), actions: ["resume", "kill"] }),
    node(4),
    node(5, {
      state: "unresponsive",
      cause: "kill -9",
      since: NOW - 800,
      ended_at: NOW - 800,
      expires_at: NOW + 3_400,
      expiry: "estimated",
      actions: [],
    }),
    node(6, {
      state: "starting",
      znode: "",
      number: undefined,
      session: "",
      server: "",
      connection: "",
      since: NOW - 600,
      joined_at: NOW - 600,
      actions: [],
    }),
  ]);
  return { diagram: buildDiagram(nodes), timeline: quietTimeline(nodes.filter((node) => node.state === "alive")) };
}

function noQuorum(): SampleParts {
  const since = NOW - 42_000;
  const down: Overrides<Server> = {
    role: "down",
    since,
    process: "killed",
    reason: "its process was killed",
    actions: ["start"],
    latency: undefined,
    connections: undefined,
  };
  const nodes = chain([0, 1, 2, 3, 4].map((i) => node(i, { connection: "suspended", last_seen_at: since })));
  return {
    diagram: buildDiagram(nodes),
    ensemble: ensemble([
      server(1, { ...down }),
      server(2, { ...down }),
      server(3, { role: "looking", since, lag: undefined }),
    ]),
    timeline: quietTimeline(nodes),
    status: status({ state: "no-quorum", since }),
    connection: {
      state: "NO QUORUM",
      since,
      reason:
        "The ensemble has no quorum: it needs 2 of 3, has 1. It recovers once enough servers are running and " +
        "have elected a leader.",
      stale: false,
    },
  };
}

/** An ensemble that has lost its data. */
function wiped(): SampleParts {
  const text = "127.0.0.1:2181: the ensemble has lost transactions: the server is at zxid 0x0, but was at 0x500001a2f.";
  const since = NOW - 9_000;
  const hint =
    "The ensemble was restored from a backup, was reinstalled, or lost its disks. Zooscope still shows the last " +
    "known state. If this was intended, accept " +
    "the current state in the dashboard or with 'zooscope accept'.";
  const problem = { code: "moved-backwards", message: text, hint };
  return {
    ...failover(),
    status: status({ state: "stale", since, problem }),
    connection: { state: "STALE", since, reason: `${text} ${hint}`, stale: false },
  };
}

/** An ensemble of `count` servers, in which server 5 leads, server 6 is down and server 7 is an observer. */
function servers(count: number): SampleParts {
  const parts = manyNodes(7);
  const overridesByNumber: Record<number, Overrides<Server>> = {
    5: { role: "leading" },
    6: { role: "down", reason: "connection refused", process: "" },
    7: { role: "observing", voter: false, lag: 12 },
  };
  const all = Array.from({ length: count }, (_, i) => server(i + 1, overridesByNumber[i + 1]));
  return { ...parts, ensemble: ensemble(all) };
}

/** A real cluster instead of the lab. Three clients compete for a lock, and server 3 refuses monitoring commands. */
function externalCluster(): SampleParts {
  const names = ["10.0.3.17:8080", "10.0.3.18:8080", "10.0.3.21:8080"];
  const nodes = chain(
    names.map((name, i) =>
      node(i, {
        id: `s${i}`,
        name,
        number: 104 + i,
        lab: false,
        actions: [],
        pid: 0,
        server: "",
        group: "/app/lock",
        znode: `/app/lock/3f2a9c1d5e6b47f08a1c2d3e4f5a6b7c__lock__${pad(104 + i)}`,
      }),
    ),
  );
  return {
    diagram: buildDiagram(nodes, { group: "/app/lock", layout: "kazoo Lock or Election" }),
    timeline: quietTimeline(nodes),
    status: status({ lab: false, cluster: "zk1:2181" }),
    groups: {
      groups: {
        "/app/lock": {
          path: "/app/lock",
          kind: "lock",
          layout: "kazoo Lock or Election",
          members: [],
          certain: false,
          line: true,
        },
        "/services/orders": {
          path: "/services/orders",
          kind: "registry",
          layout: "Curator ServiceDiscovery",
          members: [],
        },
        "/workers": { path: "/workers", kind: "membership", layout: "Party", members: [] },
      },
    },
    ensemble: ensemble(
      [
        server(1, { actions: [], process: "" }),
        server(2, { role: "leading", actions: [], process: "" }),
        server(3, {
          role: "unknown",
          reason: "srvr is not allowed: add it to 4lw.commands.whitelist",
          actions: [],
          process: "",
        }),
      ],
      {
        missing:
          "Sessions without ephemeral znodes are missing, and expiry times are unknown: connection refused. Set" +
          " admin.enableServer=true and make admin.serverPort reachable from Zooscope. To list only the missing" +
          " sessions, add cons to 4lw.commands.whitelist.",
      },
    ),
  };
}

/** Names that are very long, contain markup or control characters, or use other scripts. */
function hostile(): SampleParts {
  const names = [
    "n".repeat(200),
    "<img src=x onerror=alert(1)>",
    "עובד־שלוש \u202Eabc",
    "工作者节点一二三四五六七",
    "a\u0007b\nc",
    "&amp;\"'</svg>",
    "node-7",
  ];
  const overridesByIndex: Record<number, Overrides<Node>> = {
    0: { numeral: "123" },
    1: { number: 2_147_483_647 },
    2: { znode: `/election/${"x".repeat(180)}${pad(2)}` },
    3: { numeral: "工" },
    5: { znode: "/election/</text><script>" },
  };
  const nodes = chain(names.map((name, i) => node(i, { id: `h${i}`, name, ...overridesByIndex[i] })));
  const timeline = quietTimeline(nodes);
  timeline.events["x"] = {
    id: "x",
    lane: "h1",
    at: NOW - 4_000,
    kind: "other",
    label: "<b>bold</b> ".repeat(20),
    zxid: "0x1",
  };
  return {
    diagram: buildDiagram(nodes),
    timeline,
    ensemble: ensemble([
      server(1, {
        id: "zk-very-long-host-name.example.internal:2181",
        address: "zk-very-long-host-name.example.internal:2181",
      }),
      server(2, { role: "leading" }),
      server(3),
    ]),
  };
}

/** The timeline has a gap, because Zooscope lost its connection for 3.2 s. */
function gap(): SampleParts {
  const parts = manyNodes(5);
  const timeline = parts.timeline!;
  const reconnectedAt = NOW - 8_200;
  timeline.spans["g"] = { id: "g", lane: "znodes", start: reconnectedAt - 3_200, end: reconnectedAt, kind: "gap" };
  timeline.events["g1"] = {
    id: "g1",
    lane: "znodes",
    at: reconnectedAt,
    kind: "gap",
    label: "reconnected 3.2 s later; 2 changes were found",
  };
  return parts;
}

/** The failover sample, followed by five events within 30 ms. */
function bursts(): SampleParts {
  const parts = failover();
  const timeline = parts.timeline!;
  for (const [i, offsetMs] of [0, 3, 7, 12, 30].entries()) {
    const isInZnodeLane = i % 2 === 0;
    timeline.events[`b${i}`] = {
      id: `b${i}`,
      lane: isInZnodeLane ? "znodes" : "ensemble",
      at: NOW - 1_400 + offsetMs,
      kind: isInZnodeLane ? "created" : "other",
      label: `task-${i} created`,
      delta: offsetMs,
      zxid: `0x500001b0${i}`,
      path: `/tasks/task-${i}`,
    };
  }
  return parts;
}

/** Returns the arbitrary rates of the last minute. The workload starts after 14 s, and later stalls for 5 s. */
function workloadRates(): number[] {
  return Array.from({ length: 60 }, (_, second) => {
    if (second < 14) return 0;
    const isStalled = second > 33 && second < 39;
    return isStalled ? 12 : 120 + ((second * 31) % 47);
  });
}

/**
 * Returns a running workload, in which the leader assigns tasks to the other nodes of `diagram`, the workers. A dead
 * worker has orphaned tasks in its queue. The counts are arbitrary.
 */
export function workload(diagram: Diagram | null, overrides: Partial<Workload> = {}): Workload {
  const nodes = Object.values(diagram?.nodes ?? {}).filter((node) => node.id !== diagram?.leader);
  const workers = Object.fromEntries(
    nodes.map((node, index) => {
      const isDead = node.state === "dead";
      const worker = {
        node: node.id,
        queue: isDead ? 9 : (index * 7 + 5) % 25,
        done: 30 + ((index * 37) % 90),
        rate: isDead ? 0 : 20 + ((index * 13) % 29) / 2,
        ...(isDead ? { gone: true } : {}),
      };
      return [`n_${pad(index + 2)}`, worker] as const;
    }),
  );
  const created = 2_310;
  const waiting = 412;
  const assigned = Object.values(workers).reduce((sum, worker) => sum + worker.queue, 0);
  return {
    state: "creating",
    tasks: 5_000,
    created,
    waiting,
    assigned,
    done: created - waiting - assigned,
    reassigned: 24,
    work: 20, // The duration of a task, in ms.
    oldest: NOW - 2_400,
    rate: 142.4,
    rates: workloadRates(),
    workers,
    checked: created,
    ...overrides,
  };
}

/** The samples by name. A number word is the count of nodes, and "foreign" means a cluster other than the lab. */
export const SAMPLES: Record<string, () => SampleParts> = {
  failover,
  zero: () => manyNodes(0),
  "zero-foreign": () => ({
    diagram: buildDiagram([], { group: "", layout: "" }),
    groups: { groups: {} },
    status: status({ lab: false }),
    timeline: quietTimeline([]),
  }),
  one: () => manyNodes(1),
  five: () => manyNodes(5),
  seven: () => manyNodes(7),
  twelve: () => ({ ...manyNodes(12), selection: { kind: "node", id: "node-8" } }),
  fourteen: () => crowdedDiagram(14),
  sixteen: () => crowdedDiagram(16),
  twenty: () => manyNodes(20),
  forty: () => ({ ...manyNodes(40), selection: { kind: "node", id: "node-18" } }),
  paused: () => paused("server"),
  estimated: () => paused("estimated"),
  dead,
  noquorum: noQuorum,
  stale: () => ({
    ...failover(),
    connection: {
      state: "STALE",
      since: NOW - 3_200,
      reason: "Zooscope has lost its connection to the ensemble.",
      stale: false,
    },
  }),
  wiped,
  "catching-up": () => ({
    ...failover(),
    connection: {
      state: "CATCHING UP",
      since: NOW - 2_400,
      reason: "Reloading the tree after a burst of changes: 92,007 znodes so far.",
      stale: false,
    },
  }),
  readonly: () => ({
    ...failover(),
    connection: {
      state: "READ-ONLY",
      since: NOW - 9_000,
      reason: "Connected to a server without a quorum. It rejects writes, and reads may be stale.",
      stale: false,
    },
  }),
  "bridge-unavailable": () => ({
    ...failover(),
    connection: {
      state: "BRIDGE DOWN",
      since: NOW - 8_000,
      reason: "The bridge process, which monitors ZooKeeper, is unreachable.",
      stale: true,
    },
  }),
  connecting: () => ({
    diagram: null,
    ensemble: null,
    timeline: null,
    status: null,
    connection: { state: "CONNECTING", since: NOW - 2_000, reason: "", stale: true },
  }),
  servers1: () => ({ ...manyNodes(5), ensemble: ensemble([server(1, { role: "standalone" })]) }),
  servers5: () => servers(5),
  servers7: () => servers(7),
  foreign: externalCluster,
  hostile,
  bursts,
  gap,
  links,
  ...ENSEMBLE_SAMPLES,
  ...APPLICATION_SAMPLES,
};

/** Returns the named sample, or throws if the name is unknown. */
export function sample(name: string, size?: { width: number; height: number }): ViewState {
  const build = SAMPLES[name];
  if (!build) throw new Error(`There is no sample named "${name}".`);
  return view(build(), size);
}
