import { render } from "lit";

/** Renders a Lit template and returns its text, with whitespace collapsed. */
export function renderToText(template: unknown): string {
  const container = document.createElement("div");
  render(template, container);
  return (container.textContent ?? "").replace(/\s+/g, " ").trim();
}
