import type { Previews } from "../../live/protocol";
import type { TopicSource } from "../../live/store";
import { encode, previewsTopic } from "../../live/topics";
import type { TreeLayout } from "./layout";

/** The backend's limits for a `previews` topic. */
const MAX_PATHS = 100;
const MAX_ENCODED_LENGTH = 19_000;

/** Loads the data previews of the visible rows, with a single subscription. */
export class RowPreviews {
  /** The previews by path. They are kept while the next subscription loads, so that the rows do not flicker. */
  values: Previews["previews"] = {};
  private subscription: { topic: string; isLoading: boolean; close: () => void } | null = null;

  constructor(
    private readonly topics: TopicSource,
    private readonly onChange: () => void,
  ) {}

  /** Subscribes to the previews for the lines `from` up to `to`. */
  load(layout: TreeLayout, { from, to }: { from: number; to: number }): void {
    // In a busy queue, the rows could otherwise change before any answer has arrived.
    if (this.subscription?.isLoading) return;
    const paths = listPathsWithData(layout, from, to);
    if (!paths.length) return this.close();
    const topic = previewsTopic(paths);
    if (topic === this.subscription?.topic) return;
    this.subscription?.close();
    const subscription = { topic, isLoading: true, close: () => {} };
    this.subscription = subscription;
    subscription.close = this.topics.subscribe(topic, (value) => {
      subscription.isLoading = false;
      this.values = value?.previews ?? {};
      this.onChange();
    });
  }

  close(): void {
    this.subscription?.close();
    this.subscription = null;
    this.values = {};
  }
}

function listPathsWithData(layout: TreeLayout, from: number, to: number): string[] {
  const paths: string[] = [];
  let remainingLength = MAX_ENCODED_LENGTH;
  for (let lineNumber = from; lineNumber < to && paths.length < MAX_PATHS; lineNumber += 1) {
    const line = layout.at(lineNumber);
    if (line?.kind !== "znode" || !line.path || !line.row?.size || line.row.redacted || line.row.unreadable) continue;
    const { length } = encode(`${line.path}\n`);
    if (length > remainingLength) continue;
    remainingLength -= length;
    paths.push(line.path);
  }
  return paths;
}
