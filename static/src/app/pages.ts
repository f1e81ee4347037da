import { html } from "lit";
import { loadServersPage } from "../features/ensemble";
import { loadActivityPage } from "../features/events";
import { loadHealthPage } from "../features/health";
import { loadSessionsPage } from "../features/sessions";
import type { PageName, ViewState } from "../live/view";

export interface Page {
  name: PageName;
  /** Relative to the cluster's base URL. */
  path: string;
  title: string;
  icon: string;
  /** The keyboard shortcut that opens the page in the demo and in a recording file. */
  key: string;
  /** Renders the page. The shell itself renders the overview, the znodes page, and the pages of the lab. */
  render?: () => unknown;
  /** Loads the module that defines the page's custom element. */
  load?: () => Promise<unknown>;
  /** Whether the page exists only in the demo lab. */
  labOnly?: boolean;
  /** Whether the page needs running servers. It is then hidden when snapshot and log files are viewed offline. */
  needsServers?: boolean;
  /** Whether the page covers all clusters. The cluster switcher links to it, but only if there are several clusters. */
  isGlobal?: boolean;
}

/** All pages, in navigation order. */
export const PAGES: readonly Page[] = [
  { name: "overview", path: "/", title: "Overview", icon: "i-flag", key: "c" },
  { name: "znodes", path: "/znodes", title: "Znodes", icon: "i-tree", key: "r" },
  {
    name: "servers",
    path: "/servers",
    title: "Servers",
    icon: "i-servers",
    key: "q",
    load: loadServersPage,
    render: () => html`<zs-servers-page></zs-servers-page>`,
    needsServers: true,
  },
  {
    name: "sessions",
    path: "/sessions",
    title: "Sessions",
    icon: "i-sessions",
    key: "s",
    load: loadSessionsPage,
    render: () => html`<zs-sessions-page></zs-sessions-page>`,
  },
  {
    name: "health",
    path: "/health",
    title: "Health",
    icon: "i-health",
    key: "h",
    load: loadHealthPage,
    render: () => html`<zs-health-page></zs-health-page>`,
  },
  {
    name: "activity",
    path: "/activity",
    title: "Activity",
    icon: "i-clock",
    key: "v",
    load: loadActivityPage,
    render: () => html`<zs-activity-page></zs-activity-page>`,
    needsServers: true,
  },
  {
    name: "usage",
    path: "/usage",
    title: "Usage",
    icon: "i-usage",
    key: "u",
    load: () => import("../features/usage"),
    render: () => html`<zs-usage-page></zs-usage-page>`,
  },
  {
    name: "clusters",
    path: "/clusters",
    title: "All clusters",
    icon: "i-servers",
    key: "g",
    load: () => import("../features/clusters"),
    render: () => html`<zs-clusters-page></zs-clusters-page>`,
    isGlobal: true,
  },
  {
    name: "lab",
    path: "/lab",
    title: "Lab",
    icon: "i-lab",
    key: "l",
    labOnly: true,
  },
  {
    name: "classroom",
    path: "/classroom",
    title: "Classroom",
    icon: "i-users",
    key: "w",
    labOnly: true,
  },
];

export function getAvailablePages({ status, clusters }: ViewState): readonly Page[] {
  return PAGES.filter((page) => {
    if (page.labOnly && !status?.lab) return false;
    // The lab has its timeline instead. An alert's link still opens the page.
    if (page.name === "activity" && status?.lab) return false;
    if (page.needsServers && status?.data_directory) return false;
    if (page.isGlobal && clusters.length <= 1) return false;
    return true;
  });
}

export function getPage(name: PageName): Page {
  return PAGES.find((page) => page.name === name)!;
}
