import { html } from "lit";
import { sample } from "../../../gallery/samples";
import "../../../src/features/production_overview";
import type { ProductionOverview } from "../../../src/features/production_overview";
import type { Health } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";
import { mount } from "../../support/mount";

/** A production cluster in which all servers are up and the only application is healthy. */
export const HEALTHY_CLUSTER = sample("systems-1");
export const NOW = HEALTHY_CLUSTER.now;
export const OFFLINE = { state: "OFFLINE", since: NOW, retryAt: null, reason: "", stale: true } as const;
export const ONE_PASSED_CHECK: Health = { current: true, passed: [{ check: "a", title: "A" }] };

/** Mounts the overview of a healthy cluster. `topics` holds the data that the backend sends, by subscription key. */
export async function mountOverview(view: Partial<ViewState> = {}, topics: Record<string, object> = {}) {
  const page = await mount(null, {
    view: { ...HEALTHY_CLUSTER, ...view },
    topics: { health: ONE_PASSED_CHECK, ...topics },
  });
  // The page does not subscribe to the health results itself. In production, `App` does so and updates the page.
  page.services.store.subscribe("health", () =>
    page.root.querySelector<ProductionOverview>("zs-production-overview")?.requestUpdate(),
  );
  await page.render(html`<zs-production-overview></zs-production-overview>`);
  return page;
}
