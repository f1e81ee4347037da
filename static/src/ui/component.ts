import { html, LitElement, type PropertyValues, render } from "lit";
import type { Observable } from "./observable";
import "./component.css";

/** Replaces a panel or a component that has thrown an error while rendering. */
export const RENDER_FAILURE = html`<p class="render-failure">
  This panel failed to render. Reload the page if the error persists.
</p>`;

/**
 * Base class of all custom elements.
 *
 * Components render into the light DOM, so global style sheets, labels and ARIA references work across them. The
 * element itself has `display: contents` and takes no part in layout.
 */
export class Component extends LitElement {
  protected override createRenderRoot(): HTMLElement {
    return this;
  }

  override connectedCallback(): void {
    this.toggleAttribute("data-component", true);
    super.connectedCallback();
  }

  /**
   * If rendering throws, shows an error message until the next update. The error is rethrown, so that Lit logs it and
   * does not call `updated`.
   */
  protected override update(changed: PropertyValues): void {
    try {
      super.update(changed);
    } catch (error) {
      render(RENDER_FAILURE, this.renderRoot, this.renderOptions);
      throw error;
    }
  }

  /**
   * Re-renders the component whenever an observable changes. Call this in the constructor. `getSource` is not called
   * until the component is connected to the document.
   */
  protected observe(getSource: () => Pick<Observable, "subscribe">): void {
    let unsubscribe: (() => void) | undefined;
    this.addController({
      hostConnected: () => {
        unsubscribe = getSource().subscribe(() => this.requestUpdate());
        this.requestUpdate();
      },
      hostDisconnected: () => unsubscribe?.(),
    });
  }
}
