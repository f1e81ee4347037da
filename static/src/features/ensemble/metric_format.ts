import { formatBytes, formatCount } from "../../format/numbers";
import type { MetricKind } from "./chart_data";

/** Formats a value with few digits: "0.42", "12.5", "1,203". */
export function formatMetricValue(value: number | null | undefined): string {
  if (value === null || value === undefined) return "–";
  if (Number.isInteger(value) || Math.abs(value) >= 100) return formatCount(Math.round(value));
  const significantDigits = Math.abs(value) >= 10 ? 3 : 2;
  // The conversion to a number removes trailing zeros.
  return String(Number(value.toPrecision(significantDigits)));
}

export function getValueFormatter(kind: MetricKind): typeof formatMetricValue {
  if (kind !== "data_size") return formatMetricValue;
  return (value) => (typeof value === "number" ? formatBytes(Math.round(value)) : formatMetricValue(value));
}
