import { html, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount, formatZxid, pluralize } from "../../format/numbers";
import { formatPointInTime, formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { Ensemble, LastSeen, Server, ServerDetail } from "../../live/protocol";
import { formatServerAddress, usesMajorityQuorum } from "../overview";
import { isServing } from "./server_state";

/** Lists what is known about a server. Empty values are omitted. */
export function renderServerFacts(
  server: Server,
  detail: ServerDetail,
  ensemble: Ensemble,
  now: number,
): TemplateResult {
  const facts: Record<string, TemplateResult | string | undefined> = {
    "In role": formatRoleStart(server, detail, now),
    "Last zxid": renderLastZxid(server),
    "Last seen zxid": server.last_seen && renderLastSeen(server.last_seen, now),
    Latency: formatLatency(server, detail),
    Clients: formatClients(server, detail),
    Outstanding: server.outstanding ? pluralize(server.outstanding, "request") : "",
    Data: formatData(server, detail),
    "Open files": formatOpenFiles(detail),
    Snapshot: renderSnapshot(detail, now),
    // Weights and groups matter only for the voters of a hierarchical quorum.
    Vote: server.voter === false || usesMajorityQuorum(ensemble) ? "" : formatWeight(server),
    Quorum: ensemble.quorum.message,
    Version: escapeInvisible(server.version ?? ""),
    Process: server.pid && server.process === "running" ? String(server.pid) : server.process,
    // `link` is a network fault that the demo lab has injected, such as "partitioned".
    Network: server.link && html`<b class="broken-link">${server.link === "slow" ? "slow links" : server.link}</b>`,
  };
  const rows = Object.entries(facts)
    .filter(([, value]) => value)
    .map(
      ([label, value]) =>
        html`<dt>${label}</dt>
          <dd>${value}</dd>`,
    );
  return html`<dl class="facts">
    <dt>Address</dt>
    <dd class="mono">${formatServerAddress(server)}</dd>
    ${rows}
  </dl>`;
}

/** Formats when the server's role began. This is exact only if Zooscope saw the change or the server reports it. */
export function formatRoleStart(server: Server, detail: ServerDetail, now: number): string {
  if (server.role === "unknown") return "";
  const formatExactStart = (start: number) => `since ${formatTimeOfDay(start)}, ${formatTimeAgo(now - start)}`;
  const sawRoleChange = !server.since_or_earlier;
  if (sawRoleChange) return formatExactStart(server.since);
  const { serving: reportedStart } = detail;
  if (isServing(server) && reportedStart !== undefined) return formatExactStart(reportedStart);
  return `since ${formatTimeOfDay(server.since)} or earlier`;
}

function renderLastZxid({ zxid, lag, role }: Server): TemplateResult | string {
  if (!zxid) return "";
  const lastZxid = html`<span class="mono">${formatZxid(zxid)}</span>`;
  if (lag === undefined || role === "leading") return lastZxid;
  return html`${lastZxid}, ${lag === 0 ? "up to date" : `${formatCount(lag)} behind`}`;
}

export function renderLastSeen({ zxid, at }: LastSeen, now: number): TemplateResult {
  return html`<span class="mono">${formatZxid(zxid)}</span> at ${formatPointInTime(at, now)}`;
}

function formatLatency(server: Server, { latency_min: min, latency_max: max }: ServerDetail): string {
  // "Recent" refers to the interval between the last two polls of the server.
  const { latency: average, recent_latency: recentAverage, requests: recentRequestCount } = server;
  if (average === undefined) return "";
  const formatMs = (ms: number) => ms.toFixed(ms < 10 ? 1 : 0);
  // `Number` drops a trailing ".0".
  const range = min === undefined || max === undefined ? "" : `, ${Number(formatMs(min))} to ${Number(formatMs(max))}`;
  const overall = `${formatMs(average)} ms on average since it started serving${range}`;
  // The recent latency cannot be computed without a request count.
  if (recentRequestCount === undefined) return overall;
  if (recentAverage === undefined) return `no recent requests; ${overall}`;
  return `${formatMs(recentAverage)} ms recently, over ${pluralize(recentRequestCount, "request")}; ${overall}`;
}

function formatClients({ connections }: Server, { watches }: ServerDetail): string {
  return joinParts(
    connections !== undefined && pluralize(connections, "connection"),
    watches !== undefined && pluralize(watches, "watch", "watches"),
  );
}

function formatData({ znodes }: Server, { ephemerals, data_size: bytes }: ServerDetail): string {
  return joinParts(
    znodes !== undefined && pluralize(znodes, "znode"),
    ephemerals !== undefined && `${formatCount(ephemerals)} ephemeral`,
    bytes !== undefined && formatBytes(bytes),
  );
}

function formatOpenFiles({ open_files: count, max_files: limit }: ServerDetail): string {
  if (count === undefined) return "";
  return limit === undefined ? formatCount(count) : `${formatCount(count)} of ${formatCount(limit)}`;
}

function renderSnapshot({ snapshot_at: at, snapshot_zxid: zxid }: ServerDetail, now: number): TemplateResult | string {
  if (at === undefined) return "";
  const age = formatTimeAgo(now - at);
  return zxid ? html`${age}, <span class="mono">${formatZxid(zxid)}</span>` : age;
}

function formatWeight({ group, weight = 1 }: Server): string {
  return group ? `group ${escapeInvisible(group)}, weight ${weight}` : `weight ${weight}`;
}

function joinParts(...parts: (string | false)[]): string {
  return parts.filter(Boolean).join(", ");
}
