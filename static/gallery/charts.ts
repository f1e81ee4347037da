// Sample data for the metric charts, with long histories, gaps, spikes and up to seven servers.
import type { Charts } from "../src/live/protocol";
import type { TopicStore } from "../src/live/store";
import type { TopicKey } from "../src/live/topics";
import { NOW } from "./samples";

/** The time spans that the user can choose from. */
const SPAN_LENGTHS_MS = { "10m": 600_000, "2h": 7_200_000, "24h": 86_400_000, "30d": 2_592_000_000 } as const;
/** The time between two data points. */
const SPAN_STEPS_MS = { "10m": 1_000, "2h": 10_000, "24h": 60_000, "30d": 1_800_000 } as const;

/**
 * The situation that the charts show:
 *
 * - "full": data for the whole time span.
 * - "gaps": two periods without any data, and one in which server 2 is down.
 * - "young": data for only the last tenth of the span.
 * - "empty": no data.
 * - "problem": the data cannot be saved to disk.
 * - "average": the servers report only their long-term average latency.
 */
export type ChartSample = "full" | "gaps" | "young" | "empty" | "problem" | "average";

/** Returns a deterministic pseudorandom number between 0 and 1. */
const noise = (seed: number): number => {
  const x = Math.sin(seed * 12.9898) * 43758.5453;
  return x - Math.floor(x);
};

const formatValue = (value: number): string => String(Number(value.toPrecision(4)));

/** Formats a data point as "min/mean/max", or as one number if they are equal. `spread` is a fraction of the mean. */
function formatCell(mean: number, spread: number, { isInteger = false } = {}): string {
  const [min, max] = [Math.max(0, mean * (1 - spread)), mean * (1 + spread)];
  const format = (value: number) => (isInteger ? String(Math.round(value)) : formatValue(value));
  return format(min) === format(max) ? format(mean) : `${format(min)}/${formatValue(mean)}/${format(max)}`;
}

/** The metrics that are charted for each server. */
const SERVER_METRICS = ["latency", "lag", "connections", "outstanding"] as const;
type ServerMetric = (typeof SERVER_METRICS)[number];

/** The index of server 2, which is the leader. */
const LEADER_INDEX = 1;
const CONNECTIONS_BY_SERVER = [3, 2, 2, 4, 1, 0, 5];
const MISSING_CELL = "-";

/** A point in time in a chart. The constants that turn it into values are arbitrary, chosen to look natural. */
interface Point {
  sample: ChartSample;
  index: number;
  /** The position in the time span, from 0 (oldest) to 1 (now). */
  progress: number;
  /** How far the minimum and the maximum are from the mean, as a fraction of it. */
  spread: number;
}

const isBetween = (value: number, low: number, high: number): boolean => value > low && value < high;

function hasData({ sample, progress }: Point): boolean {
  if (sample === "young") return progress >= 0.9;
  if (sample === "gaps") return !isBetween(progress, 0.2, 0.34) && !isBetween(progress, 0.7, 0.715);
  return sample !== "empty";
}

function buildChangeRateCell({ index, progress, spread }: Point): string {
  const spike = noise(index) > 0.994 ? 60 : 0;
  const changeRate = 4 + 3 * Math.sin(progress * 19) + spike + 2 * noise(index + 7);
  return formatCell(changeRate, spread * 1.8, { isInteger: true });
}

function buildServerCell(
  { sample, index, progress, spread }: Point,
  metric: ServerMetric,
  serverIndex: number,
): string {
  const isLeader = serverIndex === LEADER_INDEX;
  const isDown = sample === "gaps" && isLeader && isBetween(progress, 0.45, 0.6);
  if (isDown) return MISSING_CELL;
  const seed = index * 31 + serverIndex * 7;
  // Now and then, a server is overloaded for six consecutive points.
  const isOverloaded = noise(Math.floor(index / 6) + serverIndex) > 0.985;
  switch (metric) {
    case "latency": {
      const usualLatencyMs = 0.4 + serverIndex * 0.23 + 0.1 * noise(seed);
      return formatCell(usualLatencyMs + (isOverloaded ? 4 : 0), spread);
    }
    case "lag": {
      if (isLeader) return "0";
      const usualLag = noise(seed + 1) > 0.6 ? Math.round(3 * noise(seed)) : 0;
      return formatCell(usualLag + (isOverloaded ? 40 : 0), spread, { isInteger: true });
    }
    case "connections": {
      const usualCount = CONNECTIONS_BY_SERVER[serverIndex]!;
      return String(Math.abs(usualCount + Math.round(Math.sin(progress * 6 + serverIndex))));
    }
    case "outstanding":
      return isOverloaded && sample !== "young" ? "3" : "0";
  }
}

/** Whether the data is saved to disk, and the error if saving fails. The other samples omit these fields. */
const PERSISTENCE_FIELDS: Partial<Record<ChartSample, Partial<Charts>>> = {
  full: { persistent: true },
  problem: {
    persistent: true,
    problem: {
      code: "not-persisted",
      message: "Cannot save events, charts and alert state: no space left on device. Keeping them in memory.",
      hint: "Check the history directory and its free disk space.",
    },
  },
};

/**
 * Builds the chart data. Each of the `rows` is one point in time, keyed by that time divided by `step_ms`. A row is a
 * space-separated string with one cell for each of the `series`: the change rate, then each metric for each server.
 */
function buildCharts(span: keyof typeof SPAN_STEPS_MS, serverCount: number, sample: ChartSample): Charts {
  const step = SPAN_STEPS_MS[span];
  const rowCount = SPAN_LENGTHS_MS[span] / step;
  const firstRowKey = Math.floor(NOW / step) - rowCount;
  const serverIds = Array.from({ length: serverCount }, (_, index) => String(index + 1));
  const lines: NonNullable<Charts["series"]> = [{ kind: "change_rate" }];
  for (const metric of SERVER_METRICS) {
    const kind = metric === "latency" && sample === "average" ? "average" : metric;
    for (const server of serverIds) lines.push({ kind, server });
  }
  const rows: Record<string, string> = {};
  // A point of the shortest span is a single measurement, so it has no spread.
  const spread = span === "10m" ? 0 : 0.25;
  for (let index = 0; index < rowCount; index += 1) {
    const point: Point = { sample, index, progress: index / rowCount, spread };
    if (!hasData(point)) continue;
    const serverCells = SERVER_METRICS.flatMap((metric) =>
      serverIds.map((_, serverIndex) => buildServerCell(point, metric, serverIndex)),
    );
    rows[String(firstRowKey + index)] = [buildChangeRateCell(point), ...serverCells].join(" ");
  }
  const persistence = PERSISTENCE_FIELDS[sample];
  return {
    span,
    step_ms: step,
    duration_ms: SPAN_LENGTHS_MS[span],
    series: sample === "empty" ? [] : lines,
    rows,
    ...persistence,
  };
}

/** Publishes the charts of every time span, as if the backend had sent them. */
export function feedCharts(store: TopicStore, serverCount: number, sample: ChartSample): void {
  for (const span of Object.keys(SPAN_STEPS_MS) as (keyof typeof SPAN_STEPS_MS)[]) {
    const topic = `charts?span=${span}`;
    const charts = buildCharts(span, serverCount, sample);
    store.subscribe(topic as TopicKey, () => {});
    store.handleFrame({ type: "snapshot", topic, epoch: 1, seq: 1, data: { ...charts } });
  }
}
