// Positions and formats the labels at the right edge of a chart, which show the server ID of each line.

const MAX_ADDRESS_LENGTH = 6;

interface LineEnd {
  serverId: string;
  y: number;
}

interface LineLabel {
  serverIds: string[];
  /** Where the line ends. For a shared label, this is the end of the topmost line. */
  lineY: number;
  /** Where the label is drawn. It differs from `lineY` if the label had to move to avoid an overlap. */
  labelY: number;
}

/** Gives lines that end less than `mergeDistance` apart a shared label. Returns the labels from top to bottom. */
export function groupLineEnds(ends: readonly LineEnd[], mergeDistance: number): LineLabel[] {
  const labels: LineLabel[] = [];
  for (const { serverId, y } of ends.toSorted((a, b) => a.y - b.y)) {
    const previous = labels.at(-1);
    if (previous && y - previous.lineY < mergeDistance) previous.serverIds.push(serverId);
    else labels.push({ serverIds: [serverId], lineY: y, labelY: y });
  }
  return labels;
}

/** Sets `labelY` so that the labels keep their order, do not overlap, and stay between `top` and `bottom`. */
export function spreadLabels(labels: readonly LineLabel[], spacing: number, top: number, bottom: number): void {
  // Push overlapping labels down, and then push them back up as far as needed to end above `bottom`.
  let minY = top;
  for (const label of labels) {
    label.labelY = Math.max(label.lineY, minY);
    minY = label.labelY + spacing;
  }
  let maxY = bottom;
  for (const label of labels.toReversed()) {
    label.labelY = Math.min(label.labelY, maxY);
    maxY = label.labelY - spacing;
  }
}

/** Formats IDs compactly, such as "1–3,5". Servers that are identified by their address are truncated or counted. */
export function formatLineLabel(serverIds: readonly string[]): string {
  const numbers = serverIds.map(Number).sort((a, b) => a - b);
  if (!numbers.every(Number.isInteger)) {
    return serverIds.length > 1 ? `${serverIds.length} servers` : `${serverIds[0]!.slice(0, MAX_ADDRESS_LENGTH)}…`;
  }
  // A run is a series of consecutive IDs. Three or more are written as a range.
  const runs: number[][] = [];
  for (const number of numbers) {
    const run = runs.at(-1);
    if (run?.at(-1) === number - 1) run.push(number);
    else runs.push([number]);
  }
  return runs.map((run) => (run.length > 2 ? `${run[0]}–${run.at(-1)}` : run.join(","))).join(",");
}
