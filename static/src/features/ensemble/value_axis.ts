// The range and the tick labels of a chart's vertical axis.
import { formatMetricValue } from "./metric_format";

const AXIS_HEADROOM_FACTOR = 1.05;
/** An axis ends at one of these multiples of a power of ten. */
const ROUND_FACTORS = [1, 2, 4, 6, 8, 10, 20];

const COMPACT_FORMAT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const MIN_COMPACT_VALUE = 10_000;

/** Formats a tick so that it fits the axis: "0.5", "2,000", "1.5M". */
export function formatAxisValue(value: number): string {
  // "G" rather than "B" for billions, which would be read as bytes.
  return value < MIN_COMPACT_VALUE ? formatMetricValue(value) : COMPACT_FORMAT.format(value).replace("B", "G");
}

/** Returns a round number at least 5% above `dataMax`, so that the axis does not change with every value. */
export function getAxisMax(dataMax: number | null | undefined): number {
  if (!dataMax || dataMax <= 0) return 1;
  const magnitude = 10 ** Math.floor(Math.log10(dataMax));
  const minAxisMax = dataMax * AXIS_HEADROOM_FACTOR;
  const factor = ROUND_FACTORS.find((candidate) => candidate * magnitude >= minAxisMax) ?? ROUND_FACTORS.at(-1)!;
  return factor * magnitude;
}
