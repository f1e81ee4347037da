import type { ReactiveController } from "lit";
import type { Component } from "../../ui/component";
import { type ChartColors, readChartColors } from "./chart_colors";

/**
 * Provides the theme's chart colors, and updates them when the theme changes. The colors are read from the hidden
 * elements of `renderColorProbes()`, which the host must include in its template.
 */
export class ChartColorsController implements ReactiveController {
  /** Null until the host has rendered. */
  value: ChartColors | null = null;
  private readonly themeObserver = new MutationObserver(() => this.read());

  constructor(private readonly host: Component) {
    host.addController(this);
  }

  hostConnected(): void {
    this.themeObserver.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    void this.host.updateComplete.then(() => this.read());
  }

  hostDisconnected(): void {
    this.themeObserver.disconnect();
  }

  private read(): void {
    this.value = readChartColors(this.host);
    this.host.requestUpdate();
  }
}
