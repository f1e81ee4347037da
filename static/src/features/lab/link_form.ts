// The form that partitions, slows down or heals a link.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { live } from "lit/directives/live.js";
import type { LinkTarget, SlowLink } from "../../api/endpoints";
import { formatCount } from "../../format/numbers";
import { AppComponent } from "../../ui/app_component";
import { Draft } from "../../ui/draft";
import { icon } from "../../ui/icons";
import { findAction, type LabAction, renderActionButton } from "../actions";
import {
  ALL_SERVERS,
  formatEndpoint,
  formatPeer,
  getLinkId,
  getLinkState,
  getPeers,
  getQuorumWarning,
  getServerEndpoints,
  isNode,
  LINK_STATE_LABELS,
} from "./links";

/** The parameters of the `link.slow` action. */
const SLOWDOWN_FIELDS = [
  { name: "latency", label: "Latency", unit: "ms", max: 60_000 },
  { name: "jitter", label: "Jitter", unit: "ms", max: 60_000 },
  { name: "rate", label: "Bandwidth", unit: "kB/s", max: 1_000_000 },
  { name: "loss", label: "Packet loss", unit: "%", max: 90 },
] as const;

type SlowdownField = (typeof SLOWDOWN_FIELDS)[number];

/** The text that the user has typed into each field. */
type SlowdownInputs = Record<SlowdownField["name"], string>;

type SlowdownParameters = Partial<Record<SlowdownField["name"], number>>;

function isFieldValid({ name, max }: SlowdownField, inputs: SlowdownInputs): boolean {
  const input = inputs[name];
  return input.trim() !== "" && Number(input) >= 0 && Number(input) <= max;
}

/** Converts valid inputs to numbers, and omits those that are zero. */
function toSlowdownParameters(inputs: SlowdownInputs): SlowdownParameters {
  const entries = SLOWDOWN_FIELDS.map(({ name }) => [name, Number(inputs[name])] as const);
  return Object.fromEntries(entries.filter(([, value]) => value > 0));
}

/** Each end is a node ("ceres"), a server ("server-2") or `ALL_SERVERS`. */
export interface SelectedLink {
  from: string;
  to: string;
}

/** The traffic that a fault affects. "outbound" goes from `from` to `to`, and "inbound" goes the other way. */
type LinkDirection = "both" | "outbound" | "inbound";

interface ActionOptions {
  /** The text next to the button. */
  hint: string;
  disabled?: boolean;
  /** Adds an ellipsis to the label, which announces a confirmation dialog. The dialog is not opened by this form. */
  needsConfirmation?: boolean;
  parameters?: SlowdownParameters;
}

const DURATIONS = [
  { seconds: 10, label: "10 s" },
  { seconds: 30, label: "30 s" },
  { seconds: 60, label: "1 min" },
  { seconds: 300, label: "5 min" },
  { seconds: 3600, label: "1 h" },
];

/** Returns the endpoints of a link action, in the direction of the affected packets. */
export function toLinkRequest({ from, to }: SelectedLink, direction: LinkDirection): LinkTarget {
  if (direction === "inbound") return { from: to, to: from, bidirectional: false };
  return { from, to, bidirectional: direction === "both" };
}

/** Partitions, slows down or heals the selected link. */
@customElement("zs-link-form")
export class LinkForm extends AppComponent {
  @property({ attribute: false }) link: SelectedLink | null = null;
  @property({ attribute: false }) onLinkChange: (link: SelectedLink) => void = () => {};

  // A `Draft` keeps its value when the user leaves the page and returns.
  private readonly direction = new Draft<LinkDirection>(this, "link.direction", "both");
  private readonly durationSeconds = new Draft(this, "link.durationSeconds", 60);
  private readonly inputs = new Draft(this, "link.inputs", { latency: "200", jitter: "0", rate: "0", loss: "0" });

  protected override render(): TemplateResult | typeof nothing {
    const { link } = this;
    if (!link) {
      const canPartition = this.view.permissions.has("link.cut");
      return canPartition ? renderPlaceholder("Select a link to partition, slow down or heal it.") : nothing;
    }
    const origin = formatEndpoint(link.from);
    const target = formatPeer(link.from, link.to);
    if (!this.linkExists(link))
      return renderPlaceholder(`The link between ${origin} and ${target} no longer exists. Select another one.`);

    // A link between two servers is chosen outside this form, so it has no "To" menu.
    const joinsTwoServers = !isNode(link.from) && link.to !== ALL_SERVERS;
    return html`<aside class="link-form" aria-label="Selected link">
      <h3>${origin} <span aria-hidden="true">↔</span> ${target}</h3>
      ${this.renderState(link)} ${joinsTwoServers ? nothing : this.renderTargetSelect(link)}
      <fieldset>
        <legend>Direction</legend>
        ${this.renderDirection("both", "both directions")} ${this.renderDirection("outbound", `only from ${origin}`)}
        ${this.renderDirection("inbound", `only to ${origin}`)}
      </fieldset>
      ${this.renderDuration()} ${this.renderPartitionAction(link)}
      <div class="slow-fields">${SLOWDOWN_FIELDS.map((field) => this.renderSlowdownField(field))}</div>
      ${this.renderSlowdownAction(link)}
    </aside>`;
  }

  private linkExists({ from, to }: SelectedLink): boolean {
    const servers = getServerEndpoints(this.view);
    const isRunningNode = this.view.diagram?.nodes[from]?.lab?.pid !== undefined;
    const originExists = isNode(from) ? isRunningNode : servers.includes(from);
    return originExists && (to === ALL_SERVERS || servers.includes(to));
  }

  private renderState(link: SelectedLink): TemplateResult {
    const { view } = this;
    const targets = link.to === ALL_SERVERS ? getPeers(view, link.from) : [link.to];
    const linkState = getLinkState(view.lab, link.from, targets);
    const canHeal = linkState !== "open" && view.permissions.has("link.heal");
    // Healing covers both directions, regardless of the direction that is selected for the next fault.
    const heal: LabAction = {
      method: "link.heal",
      id: getLinkId(link.from, link.to),
      body: toLinkRequest(link, "both"),
    };
    return html`<div class="link-status" data-state=${linkState}>
      <p>State: ${LINK_STATE_LABELS[linkState]}</p>
      ${canHeal ? renderActionButton(view, heal, "Heal") : nothing}
    </div>`;
  }

  private renderTargetSelect({ from, to }: SelectedLink): TemplateResult {
    const options = [ALL_SERVERS, ...getPeers(this.view, from)].map(
      (peer) => html`<option value=${peer} .selected=${peer === to}>${formatPeer(from, peer)}</option>`,
    );
    return renderSelect("To", options, (peer) => this.onLinkChange({ from, to: peer }));
  }

  private renderDirection(direction: LinkDirection, label: string): TemplateResult {
    const select = () => (this.direction.value = direction);
    return html`<label
      ><input type="radio" name="direction" .checked=${this.direction.value === direction} @change=${select} />
      ${label}</label
    >`;
  }

  private renderDuration(): TemplateResult {
    const options = DURATIONS.map(
      ({ seconds, label }) =>
        html`<option value=${seconds} ?selected=${seconds === this.durationSeconds.value}>${label}</option>`,
    );
    return renderSelect("Duration", options, (value) => (this.durationSeconds.value = Number(value)));
  }

  private renderSlowdownField(field: SlowdownField): TemplateResult {
    const handleInput = (event: Event): void => {
      this.inputs.value = { ...this.inputs.value, [field.name]: (event.target as HTMLInputElement).value };
    };
    return html`<label class="field"
      ><span>${field.label}</span
      ><input
        type="number"
        min="0"
        max=${field.max}
        inputmode="numeric"
        .value=${live(this.inputs.value[field.name])}
        aria-invalid=${!isFieldValid(field, this.inputs.value)}
        @input=${handleInput}
      /><i>${field.unit}</i></label
    >`;
  }

  private renderPartitionAction(link: SelectedLink): TemplateResult | typeof nothing {
    // The warning is "" unless the partition would make the ensemble lose its quorum.
    const warning = getQuorumWarning(this.view.lab, link);
    const hint = warning || "Blocks all traffic. Connections stay open but hang.";
    return this.renderAction("link.cut", link, { hint, needsConfirmation: warning !== "" });
  }

  private renderSlowdownAction(link: SelectedLink): TemplateResult | typeof nothing {
    const invalidField = SLOWDOWN_FIELDS.find((field) => !isFieldValid(field, this.inputs.value));
    if (invalidField) {
      const hint = `${invalidField.label}: a number from 0 to ${formatCount(invalidField.max)} ${invalidField.unit}.`;
      return this.renderAction("link.slow", link, { hint, disabled: true });
    }
    const parameters = toSlowdownParameters(this.inputs.value);
    if (!Object.keys(parameters).length)
      return this.renderAction("link.slow", link, { hint: "Enter at least one value.", disabled: true });
    const hint = "Delays all traffic. Lost packets are retransmitted.";
    return this.renderAction("link.slow", link, { hint, parameters });
  }

  private renderAction(
    method: "link.cut" | "link.slow",
    link: SelectedLink,
    options: ActionOptions,
  ): TemplateResult | typeof nothing {
    if (!this.view.permissions.has(method)) return nothing;
    const { hint, disabled = false, needsConfirmation, parameters } = options;
    const { icon: iconName, label } = findAction(method)!;
    const body: SlowLink = {
      ...toLinkRequest(link, this.direction.value),
      seconds: this.durationSeconds.value,
      ...parameters,
    };
    const button = renderActionButton(
      this.view,
      { method, id: getLinkId(link.from, link.to), body, className: "btn-line", disabled },
      html`${icon(iconName)}${label}${needsConfirmation ? "…" : nothing}`,
    );
    return html`<div class="action-row" aria-disabled=${disabled}>${button} <span>${hint}</span></div>`;
  }
}

function renderPlaceholder(message: string): TemplateResult {
  return html`<aside class="link-form"><p class="lab-hint">${message}</p></aside>`;
}

function renderSelect(label: string, options: TemplateResult[], onChange: (value: string) => void): TemplateResult {
  const handleChange = (event: Event) => onChange((event.target as HTMLSelectElement).value);
  return html`<label class="field"
    ><span>${label}</span
    ><select @change=${handleChange}>
      ${options}
    </select></label
  >`;
}
