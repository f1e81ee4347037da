import type { ApiClient, Outcome } from "../api/client";
import type { RecordingOverview, RecordedChange } from "../api/endpoints";
import { ROOT } from "../format/paths";
import type { JsonObject } from "../live/merge_patch";
import type { ErrorInfo } from "../live/protocol";
import { Segment } from "./segment";

/** A recorded change without its data. A "gap" means that changes between `from` and `at` were missed. */
export type PastChange = Omit<RecordedChange, "data" | "missing_reason" | "acl" | "client">;

export type Result<T> = { value: T; error: null } | { value: null; error: ErrorInfo };

/** Loads recorded data from the REST API, so that the page can show the cluster as it was at an earlier time. */
export class Recording {
  constructor(private readonly api: Pick<ApiClient, "request">) {}

  /** Loads the segment of the recording that contains a time, or the nearest segment. */
  async segment(at: number): Promise<Result<Segment>> {
    const { value, error } = toResult(await this.api.request("GET", "/api/recording", { query: { at } }));
    return value ? { value: new Segment(value), error: null } : { value, error };
  }

  /** Loads the events of a time range, and a histogram of its changes with the given number of `buckets`. */
  async overview(from: number, to: number, buckets: number): Promise<Result<RecordingOverview>> {
    return toResult(await this.api.request("GET", "/api/recording/overview", { query: { from, to, buckets } }));
  }

  /** Loads the past value of a topic that is too large to record. The backend rebuilds it from the change history. */
  async topic(topic: string, at: number): Promise<Result<JsonObject>> {
    const { value, error } = toResult(await this.api.request("GET", "/api/recording/topic", { query: { topic, at } }));
    return value ? { value: value.value as JsonObject, error: null } : { value, error };
  }

  /**
   * Loads the last `limit` changes before the ID or zxid `before`, or the latest changes if it is "". The changes are
   * sorted oldest first, and do not include znode data.
   */
  async changes(before: string, limit: number): Promise<Result<readonly PastChange[]>> {
    const query = {
      path: ROOT,
      recursive: true,
      latest: true,
      gaps: true,
      data: false,
      limit,
      before: before || undefined,
    };
    return toResult(await this.api.request("GET", "/api/history", { query }));
  }
}

function toResult<T>({ ok, value, error }: Outcome<T>): Result<T> {
  return ok ? { value, error: null } : { value: null, error: error! };
}
