import { html, render } from "lit";
import { onTestFinished } from "vitest";
import { renderDiagram } from "../../../src/features/diagram/panel";
import type { ViewState } from "../../../src/live/view";

const UNLIMITED_HEIGHT = 0;
const MIN_DESKTOP_WIDTH_PX = 700;
/** How much of the window's width the rest of the page takes. */
const RESERVED_WIDTH_PX = { phone: 32, desktop: 330 };

/** Renders the overview's diagram into a new element, which is removed when the test finishes. */
export function mountDiagram(view: ViewState): HTMLElement {
  const root = document.body.appendChild(document.createElement("div"));
  onTestFinished(() => root.remove());
  const reservedWidth = view.width < MIN_DESKTOP_WIDTH_PX ? RESERVED_WIDTH_PX.phone : RESERVED_WIDTH_PX.desktop;
  render(html`${renderDiagram(view, { width: view.width - reservedWidth, height: UNLIMITED_HEIGHT })}`, root);
  return root;
}
