import { html } from "lit";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { formatTimeOfDay } from "../../format/times";
import type { Quorum } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { getServerState } from "../ensemble";
import { formatRole, isQuorumLost, ROLE_LABELS, sortServers } from "../overview";
import { NO_VALUE, type Tile } from "./tile";

const MAX_SERVER_ICONS = 9;
/** An icon shows "?" instead of a longer ID. IDs are long if the real one is unknown and the address stands in. */
const MAX_ICON_LABEL_LENGTH = 3;

/** Returns the overview tile that shows how many servers are up, with an icon for each server. */
export function getQuorumTile({ ensemble, connection, now }: ViewState): Tile {
  const tile = { label: "Quorum", target: { page: "servers" } } as const;
  if (!ensemble || ensemble.answered === false) {
    return { ...tile, value: NO_VALUE, note: "no server has responded", chart: null, tone: "stale" };
  }
  const icons = sortServers(ensemble.servers)
    .slice(0, MAX_SERVER_ICONS)
    .map((server) => {
      const id = escapeInvisible(server.id);
      return html`<span
        class="is-${connection.stale ? "unknown" : getServerState(server)}"
        data-tooltip="server ${id}: ${connection.stale ? "unknown" : formatRole(server, ROLE_LABELS)}"
        >${id.length > MAX_ICON_LABEL_LENGTH ? "?" : id}</span
      >`;
    });
  const chart = html`<span class="tile-servers" aria-hidden="true">${icons}</span>`;
  const quorumTile = { ...tile, ...describeQuorum(ensemble.quorum), chart };
  if (!connection.stale) return quorumTile;
  // The data is out of date, so keep the last known value, but replace the note with a timestamp. `now` is the time of
  // the displayed data, which stops advancing while the connection is stale.
  return { ...quorumTile, note: `as of ${formatTimeOfDay(now)}`, tone: "stale" };
}

/** Returns, for example, "3 of 3" and "tolerates 1 failure". */
export function describeQuorum(quorum: Quorum): Pick<Tile, "value" | "note" | "tone"> {
  const { up, size, unit = "servers", fault_tolerance: tolerance } = quorum;
  // The default unit is not displayed.
  const value = `${up} of ${size}${unit === "servers" ? "" : ` ${unit}`}`;
  if (quorum.uncertain) return { value: "Unknown", note: "too few servers respond", tone: "stale" };
  if (isQuorumLost(quorum)) return { value, note: "no quorum", tone: "critical" };
  // `lower_bound` means that Zooscope cannot see every voter, so the count could understate how many are up.
  if (quorum.lower_bound) return { value: "Available", note: "some voters are unknown" };
  const note = tolerance ? `tolerates ${pluralize(tolerance, "failure")}` : "tolerates no failure";
  return { value, note, tone: up < size ? "warning" : undefined };
}
