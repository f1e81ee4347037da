import { html } from "lit";
import { sample } from "../../../gallery/samples";
import "../../../src/features/production_overview";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

/** A production cluster in which all servers are up and the only application is healthy. */
export const HEALTHY_CLUSTER = sample("systems-1");
export const NOW = HEALTHY_CLUSTER.now;
export const OFFLINE = { state: "OFFLINE", since: NOW, retryAt: null, reason: "", stale: true } as const;

/** Mounts the overview of a healthy cluster. `topics` holds the data that the backend sends, by subscription key. */
export function mountOverview(view: Partial<ViewState> = {}, topics: Record<string, object> = {}) {
  return mount(html`<zs-production-overview></zs-production-overview>`, {
    view: { ...HEALTHY_CLUSTER, ...view },
    topics,
  });
}
