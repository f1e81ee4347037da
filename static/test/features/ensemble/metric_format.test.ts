import { expect, it } from "vitest";
import { formatMetricValue } from "../../../src/features/ensemble/metric_format";

it("formats values with few digits", () => {
  const values = [0, 0.4213, 3, 12.34, 99.96, 1234.5];
  expect(values.map(formatMetricValue)).toEqual(["0", "0.42", "3", "12.3", "100", "1,235"]);
});
