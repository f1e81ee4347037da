// The fake backend behind the gallery, which shows the whole application with sample data. The query string of the
// gallery's URL configures it. The comments below give examples, such as "&sessions=40".
import type { TopicStore } from "../src/live/store";
import type { FakeApi } from "./fake_api";
import { NOW } from "./samples";
import { previewExpiry } from "./expiry_preview";
import { querySessions } from "./session_query";
import { sampleSessions } from "./sessions";
import { watchesHandler } from "./watches";
import { createSampleTree } from "./sample_tree";
import { createSampleApi } from "./sample_api";
import { incidentHandler } from "./health";
import { type ChartSample, feedCharts } from "./charts";

/** The pages that show the state of the cluster instead of znodes or sessions. */
const CLUSTER_STATE_PAGES = ["servers", "lab"];

interface SampleBackend {
  /** Holds the topics, which are the values that components subscribe to. */
  store: TopicStore;
  /** Answers REST requests. */
  api: FakeApi;
}

/** `clusterStateStore` holds the state of the sample cluster that the gallery displays, such as a failover. */
export function createSampleBackend(
  query: URLSearchParams,
  page: string,
  clusterStateStore: TopicStore,
): SampleBackend {
  const treeStore = createTreeStore(query);
  const store = CLUSTER_STATE_PAGES.includes(page) ? clusterStateStore : treeStore;
  if (query.has("plots")) addCharts(store, query);
  // &refuse=CODE makes every write fail with that problem code.
  const api = createSampleApi(query.get("refuse"));
  api.handlers.unshift(watchesHandler, incidentHandler);
  return { store, api };
}

function addCharts(store: TopicStore, query: URLSearchParams): void {
  // &plots=full|gaps|young|empty|problem|average chooses the charts' data, and &servers=7 the number of servers.
  const serverCount = Number(query.get("servers") ?? 3);
  feedCharts(store, serverCount, query.get("plots") as ChartSample);
}

/** Returns a store that serves the fake znode tree and the sample sessions. */
function createTreeStore(query: URLSearchParams): TopicStore {
  const tree = createSampleTree(() => NOW);
  // &sessions=40 sets the number of sessions, and &no-admin-server simulates a cluster without AdminServer.
  const hasAdminServer = !query.has("no-admin-server");
  const sessions = sampleSessions(Number(query.get("sessions") ?? 3), { hasAdminServer });
  // The tree serves the topics about znodes itself, and calls this function for the others.
  tree.getOtherTopic = (name, params) => {
    if (name === "sessions") return querySessions(sessions, params, { hasAdminServer });
    if (name === "session") return previewExpiry(sessions, params.get("id") ?? "");
    return null;
  };
  return tree.store;
}
