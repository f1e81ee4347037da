// Markup that the sections of the Health page share.
import { html, nothing, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";

interface SectionOptions {
  count?: number;
  /** A control next to the heading. */
  action?: unknown;
  /** Content below the list. */
  footer?: unknown;
}

/** Renders a heading and a list. `items` are the list's `<li>` elements. */
export function renderSection(title: string, items: unknown, options: SectionOptions = {}): TemplateResult {
  return html`<section aria-label=${title}>
    <header class="health-section-header">${renderHeading(title, options.count)} ${options.action}</header>
    <ul class="health-list">
      ${items}
    </ul>
    ${options.footer}
  </section>`;
}

export function renderHeading(title: string, count = 0): TemplateResult {
  return html`<h2 class="health-heading">${title} ${count ? html`<small>${formatCount(count)}</small>` : nothing}</h2>`;
}
