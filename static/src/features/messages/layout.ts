// Lays out a message diagram. Time runs from left to right, but only the order of events decides their positions: each
// goes as far left as it can without preceding its causes or covering a label. All lengths are in pixels.
import type { LaneNote, LinkCut, MessageArrow, MessageDiagram, MessageLane, RoleChange } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { textWidth, truncateToWidth } from "../../ui/text_width";

export const FONT_SIZE = 14;
export const LANE_HEIGHT = 18;
/** Bold text is this much wider than `textWidth` estimates. */
const BOLD_FACTOR = 1.07;
/** What the clients ask and get is the story, so it is larger than the packets. */
const CLIENT_FONT_SCALE = 1.3;
const MAX_LABEL_WIDTH = 150;
/** The horizontal length of an arrow between neighboring lanes. */
const SLANT = 22;
const GAP = 7;
const WAIT_WIDTH = 26;
/** A message that takes longer is received separately from its sending. */
const LONG_DELAY_MS = 250;
/** A longer pause is labeled. */
const LONG_WAIT_MS = 1_000;
/** The distances between rows. Labels have up to three lines in a full diagram, and one on a slide. */
const DISTANCES = {
  full: { top: 52, server: 84, client: 58, aboveBarrier: 62, belowBarrier: 62 },
  slide: { top: 38, server: 40, client: 44, aboveBarrier: 36, belowBarrier: 32 },
};

type Detail = keyof typeof DISTANCES;

export interface Point {
  x: number;
  y: number;
}

/** Text that is centered on a point. */
export interface Label extends Point {
  lines: string[];
  fontScale?: number;
  width: number;
}

export interface Span {
  from: number;
  to: number;
}

export interface PlacedArrow {
  arrow: MessageArrow;
  points: Point[];
  labels: Label[];
}

export interface Layout {
  width: number;
  height: number;
  lanes: { lane: MessageLane; y: number; roles: (Span & Pick<RoleChange, "role">)[] }[];
  arrows: PlacedArrow[];
  notes: (Label & { note: LaneNote })[];
  /** A barrier is faint from `idleFrom` on, where its sender has died. */
  barriers: (Span & { y: number; text: string; idleFrom: number })[];
  heals: Label[];
  waits: { x: number; durationMs: number; isBetweenVotes: boolean }[];
}

/** A horizontal line of the diagram: a lane, or the barrier that stands for cut links. */
interface Row {
  lane?: MessageLane;
  cuts: LinkCut[];
  y: number;
  /** The position of the last event on this row. */
  eventX: number;
  /** The right edge of the last text on this row, which an arrow must not cross. */
  textX: number;
  /** The right edge of everything that touches or crosses this row. */
  usedX: number;
  /** The same for the space between this row and the next. */
  belowX: number;
  /** The right edge of the last note that reaches into that space. */
  noteX: number;
}

/** Returns the lines of an arrow's label. A slide gives a zxid only once, and has notes for the contents of votes. */
export function getLabelLines(arrow: MessageArrow, detail: Detail = "full"): string[] {
  if (detail === "slide" && arrow.kind === "vote") return ["vote"];
  const epoch = typeof arrow.epoch === "number" ? `epoch ${arrow.epoch}` : "";
  if (arrow.kind !== "vote") {
    const name = truncateToWidth(escapeInvisible(arrow.name), MAX_LABEL_WIDTH, FONT_SIZE);
    if (detail === "slide") return [name === "PROPOSAL" ? `${name} ${arrow.zxid}` : name];
    return [name, arrow.zxid || epoch].filter(Boolean);
  }
  const repeats = (arrow.count ?? 1) > 1 ? ` ×${arrow.count}` : "";
  if (!arrow.candidate) return [`who leads?${repeats}`];
  if (arrow.is_settled) return [`${arrow.candidate} leads${repeats}`, epoch];
  return [`vote for ${arrow.candidate}${repeats}`, epoch, arrow.zxid ?? ""];
}

const measure = (lines: string[]): number =>
  Math.max(0, ...lines.map((line, index) => textWidth(line, FONT_SIZE) * (index ? 1 : BOLD_FACTOR)));

/** Returns the lanes, with a barrier above the first of those that are cut off from a lane further up. */
function buildRows(lanes: MessageLane[], cuts: LinkCut[], detail: Detail, spacing: number): Row[] {
  const getEnds = (cut: LinkCut) =>
    [cut.sender, cut.receiver].map((id) => lanes.findIndex((lane) => lane.id === id)).sort((a, b) => a - b);
  const getLaneBelow = (cut: LinkCut) =>
    Math.min(...cuts.map(getEnds).flatMap(([upper, lower]) => (upper === getEnds(cut)[0] ? [lower!] : [])));
  const distances = DISTANCES[detail];
  const start = { eventX: 0, textX: 0, usedX: 0, belowX: 0, noteX: 0 };
  const rows: Row[] = [];
  let y = lanes[0]?.kind === "client" ? 14 : distances.top;
  for (const [index, lane] of lanes.entries()) {
    rows.push({ ...start, lane, cuts: [], y });
    const barrier = cuts.filter((cut) => getLaneBelow(cut) === index + 1);
    const kinds = [lane.kind, lanes[index + 1]?.kind];
    if (barrier.length) {
      rows.push({ ...start, cuts: barrier, y: (y += distances.aboveBarrier * spacing) });
      y += distances.belowBarrier * spacing;
    } else if (kinds.includes("ensemble")) y += 2 * distances.client * spacing;
    else y += spacing * (kinds.includes("client") ? distances.client : distances.server);
  }
  return rows;
}

/** Groups the copies of a message that go to several servers, so that they start at one point. */
function groupFanOuts(arrows: MessageArrow[]): MessageArrow[][] {
  const groups: MessageArrow[][] = [];
  const latest = new Map<string, MessageArrow[]>();
  for (const arrow of arrows) {
    const key = [arrow.sender, ...getLabelLines(arrow)].join("\n");
    const group = latest.get(key);
    // Other messages answer one server, and must stay behind the message that they answer.
    const isToAll =
      arrow.kind === "vote" ? !arrow.is_settled : arrow.kind === "close" || (arrow.kind === "broadcast" && arrow.zxid);
    const isCopy = (other: MessageArrow) =>
      other.receiver !== arrow.receiver && arrow.sent_at - other.sent_at < LONG_DELAY_MS;
    if (isToAll && group?.every(isCopy)) group.push(arrow);
    else {
      groups.push([arrow]);
      latest.set(key, groups.at(-1)!);
    }
    if (arrow.kind === "join") latest.clear();
  }
  return groups;
}

const isDelayed = ({ held_until, delivered_at, sent_at }: MessageArrow): boolean =>
  Boolean(held_until) || (delivered_at ?? 0) - sent_at > LONG_DELAY_MS;

/** A straight part of an arrow, between two rows. One that `stopsShort` ends before it reaches the row `to`. */
interface Leg {
  placed: PlacedArrow;
  from: number;
  to: number;
  stopsShort?: boolean;
}

class LayoutBuilder {
  private readonly layout: Layout;
  private readonly rows: Row[];
  private readonly events: { at: number; addToLayout: () => void; kind?: string }[] = [];
  /** No event is placed to the left of this, so that events on different lanes keep their order. */
  private floorX = GAP;
  private lastReplyX = 0;

  constructor(
    { lanes = [], arrows = [], notes = [], cuts = [] }: MessageDiagram,
    private readonly detail: Detail,
    spacing: number,
  ) {
    this.rows = buildRows(lanes, cuts, detail, spacing);
    const last = this.rows.at(-1);
    const height = (last?.y ?? 0) + (last?.lane?.kind === "client" ? 28 : 38);
    this.layout = { width: 0, height, lanes: [], arrows: [], notes: [], barriers: [], heals: [], waits: [] };
    // Events with the same time keep this order.
    for (const row of this.rows) this.addBarrier(row, arrows);
    for (const note of notes) if (note.kind === "elected") this.addNote(note);
    for (const row of this.rows) if (row.lane) this.addLane(row, row.lane);
    for (const note of notes) if (note.kind === "vote") this.addNote(note);
    for (const group of groupFanOuts(arrows)) this.addArrows(group);
    for (const note of notes) if (note.kind !== "elected" && note.kind !== "vote") this.addNote(note);
  }

  build(): Layout {
    for (const [index, { at, addToLayout, kind }] of this.events.sort((a, b) => a.at - b.at).entries()) {
      const previous = this.events[index - 1];
      // Before a client's call, it was the scenario or its presenter that paused, not ZooKeeper.
      if (previous && kind !== "call" && at - previous.at > LONG_WAIT_MS) {
        const x = Math.max(this.getRightEdge() + WAIT_WIDTH / 2, (this.layout.waits.at(-1)?.x ?? 0) + 48);
        const isBetweenVotes = previous.kind === "vote" && kind === "vote";
        this.layout.waits.push({ x, durationMs: at - previous.at, isBetweenVotes });
        this.advanceAll(x + WAIT_WIDTH / 2);
      }
      addToLayout();
    }
    return { ...this.layout, width: this.getRightEdge() + 2 * GAP };
  }

  private getRightEdge(): number {
    return Math.max(this.floorX, ...this.rows.flatMap((row) => [row.usedX, row.belowX]));
  }

  private advanceAll(x: number): void {
    this.floorX = x;
    for (const row of this.rows) row.belowX = x - GAP;
  }

  private indexOf(laneId: string): number {
    return this.rows.findIndex((row) => row.lane?.id === laneId);
  }

  private addLane(row: Row, lane: MessageLane): void {
    const roles: Layout["lanes"][number]["roles"] = [];
    const begin = (role: RoleChange["role"], from: number) => {
      roles.push({ role, from, to: Infinity });
      row.eventX = from;
      row.textX = from + measure([role]) + GAP;
      row.usedX = Math.max(row.usedX, row.textX);
    };
    const [initial, ...changes] = lane.roles ?? [];
    if (initial) begin(initial.role, 0);
    for (const { at, role } of changes) {
      const addToLayout = () => {
        this.floorX = roles.at(-1)!.to = Math.max(this.floorX, row.usedX + 4);
        begin(role, this.floorX);
      };
      this.events.push({ at, addToLayout });
    }
    this.layout.lanes.push({ lane, y: row.y, roles });
  }

  private addBarrier(row: Row, arrows: MessageArrow[]): void {
    const periods = new Map<string, LinkCut[]>();
    for (const cut of row.cuts) {
      const key = `${cut.started_at} ${cut.ended_at}`;
      periods.set(key, [...(periods.get(key) ?? []), cut]);
    }
    for (const cuts of periods.values()) {
      const { started_at, ended_at } = cuts[0]!;
      const barrier = { from: 0, to: Infinity, idleFrom: Infinity, y: row.y, text: describeCuts(cuts) };
      const begin = () => {
        barrier.from = started_at
          ? Math.max(this.floorX, ...this.rows.map((other) => other.eventX), row.usedX)
          : row.usedX;
        this.floorX = Math.max(this.floorX, barrier.from);
        row.eventX = row.textX = row.usedX = barrier.from + measure([barrier.text]) + GAP;
      };
      const end = () => {
        barrier.to = this.getRightEdge() + GAP;
        this.advanceAll(barrier.to);
        const width = measure(["healed"]) + GAP;
        this.layout.heals.push({ lines: ["healed"], width, x: barrier.to + width / 2, y: row.y });
        row.eventX = row.textX = row.usedX = barrier.to + width;
      };
      if (started_at) this.events.push({ at: started_at, addToLayout: begin });
      else begin();
      if (ended_at) this.events.push({ at: ended_at, addToLayout: end });
      // Once its sender has died, a cut stops nothing, and a full barrier would seem to stop the others' messages.
      const close = arrows.findLast((arrow) => arrow.kind === "close" && arrow.sender === cuts[0]!.sender);
      const fade = () => (barrier.idleFrom = row.usedX + 2 * GAP);
      if (close) this.events.push({ at: close.sent_at + 1, addToLayout: fade });
      this.layout.barriers.push(barrier);
    }
  }

  private addNote(note: LaneNote): void {
    const addToLayout = () => {
      const index = this.indexOf(note.lane);
      const row = this.rows[index];
      if (!row) return;
      const lines = note.detail ? [note.text, note.detail] : [note.text];
      const fontScale = row.lane?.kind === "server" ? 1 : CLIENT_FONT_SCALE;
      const width = measure(lines) * fontScale + 12;
      // A tall note would cover the labels beside its lane, and the lack of a majority would cover the proposals.
      const isTall = lines.length > 1 && this.detail === "slide";
      const spaces = isTall
        ? this.rows.slice(Math.max(0, index - 1), index + 1)
        : note.kind === "minority"
          ? [row]
          : [];
      // No arrow leads to a connection loss, so only its position shows that it follows the server's events.
      const floorX = note.kind === "disconnected" ? Math.max(...this.rows.map((other) => other.eventX)) : 0;
      const left = Math.max(this.floorX, floorX, row.usedX + 5, ...spaces.map((space) => space.belowX));
      for (const space of spaces) space.noteX = Math.max(space.noteX, left + width - GAP);
      this.layout.notes.push({ note, lines, fontScale, width, x: left + width / 2, y: row.y });
      // What follows an election on other lanes is its consequence.
      if (note.kind === "elected") this.floorX = left;
      row.eventX = row.textX = row.usedX = left + width;
    };
    this.events.push({ at: note.at, addToLayout, kind: note.kind });
  }

  private addArrows(group: MessageArrow[]): void {
    const legs: Leg[] = [];
    const { sent_at, kind } = group[0]!;
    this.events.push({ at: sent_at, addToLayout: () => this.placeLegs(legs), kind });
    for (const arrow of group) {
      const [from, to] = [this.indexOf(arrow.sender), this.indexOf(arrow.receiver)];
      if (from < 0 || to < 0) continue;
      const placed: PlacedArrow = { arrow, points: [], labels: [] };
      this.layout.arrows.push(placed);
      const barrier = this.rows.findIndex((row) =>
        row.cuts.some((cut) => cut.sender === arrow.sender && cut.receiver === arrow.receiver),
      );
      const at = arrow.delivered_at;
      if (barrier >= 0 && (arrow.fate === "blocked" || arrow.held_until)) {
        legs.push({ placed, from, to: barrier });
        if (at) this.events.push({ at, addToLayout: () => this.placeLegs([{ placed, from: barrier, to }]) });
      } else {
        legs.push({ placed, from, to, stopsShort: !at || isDelayed(arrow) });
        if (at && isDelayed(arrow)) this.events.push({ at, addToLayout: () => this.placeArrival(placed, to) });
      }
    }
  }

  private placeArrival({ points }: PlacedArrow, to: number): void {
    const row = this.rows[to]!;
    const last = points.at(-1)!;
    const x = Math.max(this.floorX, row.usedX, last.x) + 2 * GAP;
    points.push({ x: x - GAP, y: last.y }, { x, y: row.y - (Math.sign(row.y - last.y) * LANE_HEIGHT) / 2 });
    this.floorX = row.eventX = row.usedX = x;
  }

  /** Places legs that start at the same point, which is the first at which they all fit. */
  private placeLegs(legs: Leg[]): void {
    if (!legs.length) return;
    const { arrow } = legs[0]!.placed;
    const lines = getLabelLines(arrow, this.detail);
    const fontScale = arrow.kind === "call" || arrow.kind === "reply" ? CLIENT_FONT_SCALE : 1;
    const width = measure(lines) * fontScale + 4;
    // A vote's label needs the room between two lanes, so a copy that ends at a barrier has none if it can do without.
    const arriving = legs.filter((leg) => this.rows[leg.to]!.lane);
    const labeled = arrow.kind === "vote" && arriving.length ? arriving : legs;
    const shapes = legs.map((leg, index) => {
      const direction = Math.sign(leg.to - leg.from);
      const earlier = legs.slice(0, index);
      const hasLabel = leg === labeled.find((other) => Math.sign(other.to - other.from) === direction);
      const twins = earlier.filter((other) => other.to === leg.to).length;
      return { leg, hasLabel, ...this.shapeLeg(leg, hasLabel ? width : 0, twins) };
    });
    const claims = shapes.flatMap((shape) => shape.claims);
    // A call that follows another client's reply must be seen to follow it.
    const floorX = Math.max(this.floorX, arrow.kind === "call" ? this.lastReplyX + GAP : 0);
    const x = Math.max(floorX, ...claims.map(({ row, after, from }) => row[after] + GAP - from));
    for (const { row, sets, to } of claims) row[sets] = Math.max(row[sets], x + to);
    for (const { leg, hasLabel, start, end, middle } of shapes) {
      leg.placed.points.push({ x, y: start.y }, { x: x + end.x, y: end.y });
      if (hasLabel) leg.placed.labels.push({ lines, fontScale, width, x: x + middle.x, y: middle.y });
      if (arrow.kind === "reply") this.lastReplyX = x + end.x;
    }
    this.floorX = x;
  }

  /** Returns the geometry of a leg that starts at x = 0. `twins` legs from that point already end on the same row. */
  private shapeLeg({ from, to, stopsShort }: Leg, labelWidth: number, twins: number) {
    const direction = Math.sign(to - from);
    const [first, last] = [this.rows[from]!, this.rows[to]!];
    const edge = (row: Row) => (row.lane && row.lane.kind !== "client" ? (direction * LANE_HEIGHT) / 2 : 0);
    const start = { x: 0, y: first.y + edge(first) };
    const end = {
      x: SLANT + (Math.abs(to - from) - 1) * 6 + twins * 14,
      y: last.y - edge(last) - (stopsShort ? direction * 10 : 0),
    };
    const xAt = (y: number) => (end.x * (y - start.y)) / (end.y - start.y);
    const claims: Claim[] = [];
    const touch = (row: Row, x: number) =>
      claims.push(
        { row, from: x, to: x, after: "eventX", sets: "eventX" },
        { row, from: x, to: x, after: "eventX", sets: "usedX" },
      );
    touch(first, 0);
    touch(last, end.x);
    const middles: Point[] = [];
    for (let index = from; index !== to; index += direction) {
      const [row, next] = [this.rows[index]!, this.rows[index + direction]!];
      const y = (row.y + edge(row) + next.y - edge(next)) / 2 - direction * 2;
      const half = Math.max(index === from ? labelWidth / 2 : 0, 5);
      const x = xAt(y);
      middles.push({ x, y });
      const space = { row: direction > 0 ? row : next, from: x - half, to: x + half, sets: "belowX" } as const;
      claims.push({ ...space, after: "belowX" }, { ...space, after: "noteX" });
      if (index !== from) claims.push({ row, from: xAt(row.y), to: xAt(row.y), after: "textX", sets: "usedX" });
    }
    return { start, end, middle: middles[0]!, claims };
  }
}

/** Space that a leg needs, relative to its start. It lies behind the row's position `after`, and advances `sets`. */
interface Claim extends Span {
  row: Row;
  after: "eventX" | "textX" | "belowX" | "noteX";
  sets: "eventX" | "usedX" | "belowX";
}

/** Describes links that were cut together, such as "link cut: 3 → 1" or "link cut: 3 ↔ 1, 2". */
function describeCuts(cuts: LinkCut[]): string {
  const ids = [...new Set(cuts.flatMap((cut) => [cut.sender, cut.receiver]))];
  const hub = ids.find((id) => cuts.every((cut) => cut.sender === id || cut.receiver === id));
  if (!hub) return "links cut";
  const outgoing = cuts.filter((cut) => cut.sender === hub).length;
  const arrow = outgoing === cuts.length ? "→" : outgoing ? "↔" : "←";
  const others = ids.filter((id) => id !== hub).sort((a, b) => Number(a) - Number(b));
  return `link cut: ${hub} ${arrow} ${others.join(", ")}`;
}

/** `spacing` multiplies the distances between lanes. A span that lasts beyond the last event ends at `Infinity`. */
export const layOut = (diagram: MessageDiagram, detail: Detail = "full", spacing = 1): Layout =>
  new LayoutBuilder(diagram, detail, spacing).build();
