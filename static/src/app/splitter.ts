import { html, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { BREAKPOINTS } from "../ui/breakpoints";
import { Component } from "../ui/component";
import { Preference } from "../ui/preference";

// The splitter's position, in percent of the window's width.
const MIN_PERCENT = 20;
const MAX_PERCENT = 76;
const STEP_PERCENT = 2;

/** Divides the Znodes page between the tree and the inspector. It follows ARIA's "window splitter" pattern. */
@customElement("zs-splitter")
export class Splitter extends Component {
  private readonly preference = new Preference("zooscope-splitter");

  private get percent(): number {
    return clamp(Number(this.preference.value) || getDefaultPercent());
  }

  protected override render(): TemplateResult {
    return html`<div
      class="splitter"
      role="separator"
      tabindex="0"
      aria-label="Width of the tree"
      aria-controls="tree"
      aria-orientation="vertical"
      aria-valuemin=${MIN_PERCENT}
      aria-valuemax=${MAX_PERCENT}
      aria-valuenow=${Math.round(this.percent)}
      @keydown=${this.handleKeyDown}
      @pointerdown=${(event: PointerEvent) => (event.target as Element).setPointerCapture(event.pointerId)}
      @pointermove=${this.handlePointerMove}
      @dblclick=${() => this.moveTo(getDefaultPercent())}
    ></div>`;
  }

  protected override updated(): void {
    this.closest<HTMLElement>(".page")?.style.setProperty("--splitter-position", `${this.percent}vw`);
  }

  private moveTo(percent: number): void {
    this.preference.save(clamp(percent).toFixed(1));
    this.requestUpdate();
  }

  private readonly handlePointerMove = ({ target, pointerId, clientX }: PointerEvent): void => {
    if ((target as Element).hasPointerCapture(pointerId)) this.moveTo((100 * clientX) / innerWidth);
  };

  private readonly handleKeyDown = (event: KeyboardEvent): void => {
    const percent = {
      ArrowLeft: this.percent - STEP_PERCENT,
      ArrowRight: this.percent + STEP_PERCENT,
      Home: MIN_PERCENT,
      End: MAX_PERCENT,
    }[event.key];
    if (percent === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    this.moveTo(percent);
  };
}

/** On a laptop, the value gets 40% of the window's area. A wider window also has room for the tree's columns. */
function getDefaultPercent(): number {
  return matchMedia(BREAKPOINTS["up-to-desktop"]).matches ? 35 : 42;
}

function clamp(percent: number): number {
  return Math.min(MAX_PERCENT, Math.max(MIN_PERCENT, percent));
}
