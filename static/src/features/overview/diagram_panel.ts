import "./diagram_heading.css";
import "./diagram.css";
import "./watch_arcs.css";
import "./session_lines.css";
import { html, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { type Size, sized } from "../../ui/sized";
import { getClockIntervalMs } from "./clock_interval";
import { renderDiagramHeading } from "./diagram_heading";
import { handleArrowKey } from "./diagram_keyboard";
import { REFERENCE_WIDTH } from "./diagram_layout";
import { renderDiagramSvg } from "./diagram_svg";

/** The diagram of an application's client processes ("nodes") and the ZooKeeper ensemble. */
@customElement("zs-diagram")
export class DiagramPanel extends AppComponent {
  constructor() {
    super();
    new ClockController(this, () => getClockIntervalMs(this.view));
  }

  protected override render(): TemplateResult {
    return renderDiagram(this.view);
  }
}

/** Renders the heading and the drawing. `initialSize` is used until the container has been measured. */
export function renderDiagram(
  view: ViewState,
  initialSize: Size = { width: REFERENCE_WIDTH, height: 0 },
): TemplateResult {
  // `sized` renders the drawing again whenever the container is resized. It needs no state here.
  const createEmptyState = () => ({});
  const drawing = sized(initialSize, createEmptyState, (size) => renderDiagramSvg(view, size));
  return html`<div class="diagram">
    ${renderDiagramHeading(view, initialSize)}
    <div class="diagram-container" @keydown=${handleArrowKey}>${drawing}</div>
  </div>`;
}
