import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatOrdinal, pluralize } from "../../format/numbers";
import { nameOf, parentOf } from "../../format/paths";
import { formatDuration, formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { ClientStep, TracedClient } from "../../live/protocol";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import "./traced_clients.css";

const MILLISECOND_DIGITS = 3;
const VERDICT_ICONS = { right: "i-check", wrong: "i-warn", unknown: "i-info" } as const;

/**
 * Lists the ZooKeeper clients that connect through the tracing proxy, with their recent requests. Each client has a
 * verdict, which says whether it follows the leader election recipe correctly.
 */
@customElement("zs-traced-clients")
export class TracedClients extends AppComponent {
  private readonly tracing = new TopicController(this, () => "tracing");

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    // Tracing is unavailable while the page shows a past time.
    if (this.view.playback) return liveOnlyNotice(this.view);
    if (!this.tracing.value) return renderNote("Loading…");
    const { address, clients, omitted_count: omittedCount } = this.tracing.value;
    if (!address) return renderNote(html`Start Zooscope with <code>zooscope trace</code> to trace clients.`);
    const items = repeat(
      clients,
      (client) => client.session || client.address,
      (client) => this.renderClient(client),
    );
    const list = html`<ul>
      ${items}
    </ul>`;
    return html`<div class="clients">
      <p class="clients-note">
        Connect your client to <code class="clients-address">${address}</code>. The tracing proxy forwards its traffic
        and shows its requests and watches here.
      </p>
      ${clients.length ? list : renderNote("No client has connected yet.")}
      ${omittedCount ? renderNote(`${pluralize(omittedCount, "earlier client")} not shown.`) : nothing}
    </div>`;
  }

  private renderClient(client: TracedClient): TemplateResult {
    const { name, facts, isConnected } = describeClient(client, this.view.now);
    return html`<li data-verdict=${client.verdict} data-connected=${isConnected}>
      <details>
        <summary>
          ${icon(VERDICT_ICONS[client.verdict])}
          <span>
            <b>${escapeInvisible(name)}</b>
            <span>${isConnected ? nothing : "Last verdict: "}${escapeInvisible(client.message)}</span>
            <small>${facts.join(" · ")}</small>
          </span>
        </summary>
        <div class="clients-detail">
          ${this.renderPaths("Znodes", client.znodes)}
          ${this.renderPaths("Watches", client.watches, client.child_watches)}
          <section>
            <h3>Requests and events</h3>
            <ol>
              ${(client.steps ?? []).map(renderStep)}
            </ol>
          </section>
        </div>
      </details>
    </li>`;
  }

  /** Renders a list of links to znodes. Paths that are also in `childWatches` are marked as watches on children. */
  private renderPaths(heading: string, paths: readonly string[], childWatches: readonly string[] = []): TemplateResult {
    const items = paths.map((path) => {
      const select = (): void => this.view.dispatch({ type: "select", selection: { kind: "znode", path } });
      return html`<li>
        <button type="button" class="znode-link" @click=${select}>${renderZnodePath(path)}</button>
        ${childWatches.includes(path) ? "(children)" : nothing}
      </li>`;
    });
    const list = html`<ul>
      ${items}
    </ul>`;
    return html`<section>
      <h3>${heading}</h3>
      ${items.length ? list : html`<p>None</p>`}
    </section>`;
  }
}

function describeClient(client: TracedClient, now: number): { name: string; facts: string[]; isConnected: boolean } {
  const { session, group, position, timeout_ms: timeout } = client;
  // Developers recognize their client by its znode rather than by its session ID. `group` is the path of the election
  // that the client has joined, so the client's znode is a child of that path.
  const memberPath = client.znodes.find((path) => parentOf(path) === group);
  const isNamedAfterZnode = memberPath && !client.name;
  const fallbackName = session ? `Session ${session}` : "A client";
  const disconnection = formatDisconnection(client, now);
  const facts = [
    position && group ? `${formatOrdinal(position)} in ${escapeInvisible(group)}` : "",
    client.address ?? "",
    session && isNamedAfterZnode ? `session ${session}` : "",
    timeout ? `timeout ${formatDuration(timeout)}` : "",
    disconnection,
  ];
  return {
    name: client.name || (memberPath ? nameOf(memberPath) : fallbackName),
    facts: facts.filter(Boolean),
    isConnected: !disconnection,
  };
}

/** Returns "" if the client is still connected. */
function formatDisconnection({ ended, disconnected_at: disconnectedAt }: TracedClient, now: number): string {
  if (ended) return "session ended";
  return disconnectedAt ? `disconnected ${formatTimeAgo(now - disconnectedAt)}` : "";
}

function renderStep({ at, operation, path, watch, error }: ClientStep): TemplateResult {
  const time = formatTimeOfDay(at, MILLISECOND_DIGITS);
  return html`<li>
    <time>${time}</time> <b>${operation}</b> ${path ? renderZnodePath(path) : nothing} ${watch ? "with watch" : nothing}
    ${error ? html`<em>${error}</em>` : nothing}
  </li>`;
}

function renderNote(content: unknown): TemplateResult {
  return html`<p class="clients-note">${content}</p>`;
}
