// The fake backend of the gallery's application. Comments that start with "&" describe query parameters.
import type { TopicStore } from "../src/live/store";
import type { FakeApi } from "./fake_api";
import { NOW } from "./samples";
import { previewExpiry } from "./expiry_preview";
import { querySessions } from "./session_query";
import { sampleSessions } from "./sessions";
import { watchesHandler } from "./watches";
import { createSampleTree } from "./sample_tree";
import { createSampleApi } from "./sample_api";
import { ALERTS, feedAlerts } from "./alerts";
import { type ChartSample, feedCharts } from "./charts";

/** These pages show topics of the sample state. The other pages show those of the fake znode tree. */
const PAGES_WITH_SAMPLE_STORE = ["servers", "alerts", "lab"];

interface SampleBackend {
  /** Holds the topics, which are the values that components subscribe to. */
  store: TopicStore;
  /** Answers REST requests. */
  api: FakeApi;
}

export function createSampleBackend(query: URLSearchParams, page: string, sampleStore: TopicStore): SampleBackend {
  const treeStore = createTreeStore(query);
  const store = PAGES_WITH_SAMPLE_STORE.includes(page) ? sampleStore : treeStore;
  // &plots=full|gaps|young|empty|problem|average&servers=7&alerts=quiet|firing&span=24h fills the charts and alerts.
  if (query.has("plots")) {
    feedCharts(store, Number(query.get("servers") ?? 3), query.get("plots") as ChartSample);
    feedAlerts(store, ALERTS[query.get("alerts") ?? "quiet"]!);
  }
  // &refuse=CODE makes every write fail with that problem code.
  const api = createSampleApi(query.get("refuse"));
  api.handlers.unshift(watchesHandler);
  return { store, api };
}

/** Returns a store that serves the fake znode tree and the sample sessions. */
function createTreeStore(query: URLSearchParams): TopicStore {
  const tree = createSampleTree(() => NOW);
  // &sessions=40 sets the number of sessions, and &no-admin-server simulates a cluster without AdminServer.
  const hasAdminServer = !query.has("no-admin-server");
  const sessions = sampleSessions(Number(query.get("sessions") ?? 3), { hasAdminServer });
  tree.getOtherTopic = (name, params) => {
    if (name === "sessions") return querySessions(sessions, params, { hasAdminServer });
    if (name === "session") return previewExpiry(sessions, params.get("id") ?? "");
    return null;
  };
  return tree.store;
}
