// Draws the picture that was recorded for a step of a scenario.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Picture, PicturedTask, PicturedZnode, ScenarioTable, TaskRow } from "../../live/protocol";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import "../messages";
import "./scenario_picture.css";

export function renderPicture(picture: Picture, isProjected: boolean): unknown {
  if (picture.messages)
    return html`<zs-message-diagram .diagram=${picture.messages} .isProjected=${isProjected}></zs-message-diagram>`;
  if (picture.diagram) return html`<zs-diagram .picture=${picture}></zs-diagram>`;
  if (picture.task_rows?.length) return renderTaskRows(picture.task_rows);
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

/** Draws a row for each znode. Its owner is on the right, and beyond that a client that tried to reach the owner. */
function renderZnodes(znodes: readonly PicturedZnode[]): TemplateResult {
  const hasClient = znodes.some((znode) => znode.is_reachable !== undefined);
  return html`<div class="znode-picture" data-client=${hasClient} style=${styles({ "--rows": String(znodes.length) })}>
    <h2>${hasClient ? "Addresses in ZooKeeper" : "ZooKeeper"}</h2>
    ${hasClient ? html`<p class="pictured-client"><b>Client</b> tries each address</p>` : nothing}
    ${znodes.map(renderZnode)}
  </div>`;
}

function renderZnode(znode: PicturedZnode, index: number, znodes: readonly PicturedZnode[]): TemplateResult {
  const { owner, owner_state: ownerState = "connected", is_reachable: isReachable } = znode;
  const attempt = html`<p class="pictured-attempt" data-broken=${!isReachable}>
    ${icon(isReachable ? "i-check" : "i-x")}${isReachable ? "answers" : "no answer"}
  </p>`;
  // The znodes of one owner are adjacent, and share its box.
  const owned = znodes.filter((other) => other.owner === owner);
  const ownerBox = html`<p
    class="pictured-owner"
    data-broken=${ownerState !== "connected"}
    style=${styles({ "--span": String(owned.length) })}
  >
    <b>${escapeInvisible(owner ?? "")}</b> ${OWNER_STATES[ownerState]}
  </p>`;
  const isChild = znodes.some((other) => znode.path.startsWith(`${other.path}/`));
  return html`<div class="pictured-row" data-child=${isChild} style=${styles({ "--row": String(index + 2) })}>
    ${renderZnodeBox(znode, html`<code>${escapeInvisible(znode.path)}</code>`)}
    ${owner ? renderSession(znode) : nothing} ${owner && owned[0] === znode ? ownerBox : nothing}
    ${isReachable === undefined ? nothing : attempt}
  </div>`;
}

function renderZnodeBox(znode: PicturedZnode, detail: unknown = nothing): TemplateResult {
  const { label, state = "exists", is_reachable: isReachable } = znode;
  const problem = state !== "exists" ? state : isReachable === false ? "stale" : "";
  return html`<p class="pictured-znode" data-state=${state} data-broken=${problem !== ""}>
    <span><b>${label}</b> ${detail}</span> ${problem && html`<strong>${problem}</strong>`}
  </p>`;
}

function renderSession({ owner_state: ownerState = "connected" }: PicturedZnode): TemplateResult {
  const isBroken = ownerState !== "connected";
  const state = ownerState === "ended" ? "ended" : isBroken ? "still open" : "open";
  return html`<p class="pictured-session" data-broken=${isBroken}>session ${state}</p>`;
}

/** Draws a row for the master and for each worker: the process, its ephemeral znode, and then its tasks. */
function renderTaskRows(rows: readonly TaskRow[]): TemplateResult {
  return html`<div class="task-picture" style=${styles({ "--rows": String(rows.length) })}>
    <h2>ZooKeeper</h2>
    ${rows.map(renderTaskRow)}
  </div>`;
}

function renderTaskRow({ role, znode, tasks }: TaskRow, index: number): TemplateResult {
  const isKilled = (znode.owner_state ?? "connected") !== "connected";
  const renderStage = (stage: PicturedTask["stage"]) =>
    html`<div class="pictured-stage" data-stage=${stage}>
      <h3>${STAGE_TITLES[stage]}</h3>
      <ul>
        ${tasks.filter((task) => task.stage === stage).map((task) => renderTask(task, isKilled))}
      </ul>
    </div>`;
  return html`<div class="pictured-row" data-role=${role} style=${styles({ "--row": String(index + 2) })}>
    <p class="pictured-owner" data-broken=${isKilled}>
      <b>${escapeInvisible(znode.owner ?? "")}</b> ${isKilled ? `killed ${role}` : ROLE_NAMES[role]}
    </p>
    ${role === "promoted" ? nothing : renderSession(znode)} ${renderZnodeBox(znode)}
    ${role === "master" ? renderStage("waiting") : [renderStage("assigned"), renderStage("done")]}
  </div>`;
}

const ROLE_NAMES = { master: "master", worker: "worker", promoted: "ex-worker" };
const STAGE_TITLES = { waiting: "Waiting", assigned: "Assigned", done: "Done" };

function renderTask({ number, path, stage, state, note }: PicturedTask, isWorkerKilled: boolean): TemplateResult {
  const isStuck = isWorkerKilled && stage === "assigned" && state !== "deleted";
  const remark = isStuck ? "stuck" : note;
  return html`<li class="pictured-task" data-state=${state} data-broken=${isStuck} title=${path}>
    <b>Task ${number}</b> ${remark && html`<small>${escapeInvisible(remark)}</small>`}
  </li>`;
}
