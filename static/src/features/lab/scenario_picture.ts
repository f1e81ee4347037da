// Draws the picture that was recorded for a step of a scenario.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Picture, PicturedZnode, ScenarioTable } from "../../live/protocol";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import "../messages";
import "./scenario_picture.css";

export function renderPicture(picture: Picture, isProjected: boolean): unknown {
  if (picture.messages)
    return html`<zs-message-diagram .diagram=${picture.messages} .isProjected=${isProjected}></zs-message-diagram>`;
  if (picture.diagram) return html`<zs-diagram .picture=${picture}></zs-diagram>`;
  if (picture.table) return renderResultTable(picture.table);
  return picture.znodes?.length ? renderZnodes(picture.znodes) : nothing;
}

/** Matches cells without a result, such as "–" or "(cannot be set)". */
const EMPTY_CELL_PATTERN = /^[–(]/;

function renderResultTable({ title, columns, rows }: ScenarioTable): TemplateResult {
  const renderRow = ([heading = "", ...cells]: string[]) =>
    html`<tr>
      <th scope="row">${escapeInvisible(heading)}</th>
      ${cells.map((cell) => html`<td class=${EMPTY_CELL_PATTERN.test(cell) ? "none" : ""}>${escapeInvisible(cell)}</td>`)}
    </tr>`;
  return html`<div class="scenario-table" tabindex="0" role="region" aria-label=${title}>
    <table>
      <caption>
        ${title}
      </caption>
      <thead>
        <tr>
          ${columns.map((column) => html`<th scope="col">${column}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${rows.map(renderRow)}
      </tbody>
    </table>
  </div>`;
}

const OWNER_STATES = { connected: "connected", disconnected: "connection lost", killed: "killed", ended: "gone" };

/** Draws a row for each znode. Its owner is on the right, and a client that tried its address is on the left. */
function renderZnodes(znodes: readonly PicturedZnode[]): TemplateResult {
  const hasClient = znodes.some((znode) => znode.is_reachable !== undefined);
  return html`<div class="znode-picture" data-client=${hasClient} style=${styles({ "--rows": String(znodes.length) })}>
    <h2>${hasClient ? "Addresses in ZooKeeper" : "ZooKeeper"}</h2>
    ${hasClient ? html`<p class="pictured-client"><b>Client</b> tries each address</p>` : nothing}
    ${znodes.map(renderZnode)}
  </div>`;
}

function renderZnode(znode: PicturedZnode, index: number, znodes: readonly PicturedZnode[]): TemplateResult {
  const {
    path,
    label,
    state = "exists",
    owner,
    owner_state: ownerState = "connected",
    is_reachable: isReachable,
  } = znode;
  const attempt = html`<p class="pictured-attempt" data-broken=${!isReachable}>
    ${icon(isReachable ? "i-check" : "i-x")}${isReachable ? "answers" : "refused"}
  </p>`;
  // The znodes of one owner are adjacent, and share its box.
  const owned = znodes.filter((other) => other.owner === owner);
  const isBroken = ownerState !== "connected";
  const sessionState = ownerState === "ended" ? "ended" : isBroken ? "still open" : "open";
  const session = html`<p class="pictured-session" data-broken=${isBroken}>session ${sessionState}</p>`;
  const ownerBox = html`<p
    class="pictured-owner"
    data-broken=${isBroken}
    style=${styles({ "--span": String(owned.length) })}
  >
    <b>${escapeInvisible(owner ?? "")}</b> ${OWNER_STATES[ownerState]}
  </p>`;
  const problem = state !== "exists" ? state : isReachable === false ? "stale" : "";
  return html`<div class="pictured-row" style=${styles({ "--row": String(index + 2) })}>
    ${isReachable === undefined ? nothing : attempt}
    <p class="pictured-znode" data-state=${state} data-broken=${problem !== ""}>
      <span><b>${label}</b> <code>${escapeInvisible(path)}</code></span> ${problem && html`<strong>${problem}</strong>`}
    </p>
    ${owner ? session : nothing} ${owner && owned[0] === znode ? ownerBox : nothing}
  </div>`;
}
