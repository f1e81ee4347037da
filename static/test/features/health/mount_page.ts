import { html } from "lit";
import type { HealthSample } from "../../../gallery/health";
import "../../../src/features/health/page";
import type { Fixture, MountOptions } from "../../support/mount";
import { mountWithHealth } from "./support";

export const PAGE = html`<zs-health-page></zs-health-page>`;

/** Mounts the health page with the results of the health checks and, optionally, of the security checks. */
export async function mountPage(sample: HealthSample, options: MountOptions = {}): Promise<Fixture> {
  const page = await mountWithHealth(PAGE, sample, { url: "/health", ...options });
  // Accept every request.
  page.server.handlers.push(() => ({}));
  return page;
}

/** Returns the ID of the selected finding, which the page keeps in the URL. */
export const getSelectedId = () => new URLSearchParams(location.search).get("finding");
