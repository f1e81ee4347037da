import { noChange } from "lit";
import { type AttributePart, directive, Directive, type PartInfo, PartType } from "lit/directive.js";

/**
 * Sets inline styles through `element.style`. Lit's `styleMap` cannot be used, because on the first render it writes
 * the `style` attribute, which the Content Security Policy forbids.
 */
class StylesDirective extends Directive {
  private previousNames: readonly string[] = [];

  constructor(part: PartInfo) {
    super(part);
    if (part.type !== PartType.ATTRIBUTE || part.name !== "style")
      throw new Error("styles() can only be used in a style attribute.");
  }

  render(_styles: Readonly<Record<string, string>>): unknown {
    return noChange;
  }

  override update(part: AttributePart, [styles]: [Readonly<Record<string, string>>]): unknown {
    const { style } = part.element as HTMLElement;
    for (const name of this.previousNames) if (!(name in styles)) style.removeProperty(name);
    for (const [name, value] of Object.entries(styles)) style.setProperty(name, value);
    this.previousNames = Object.keys(styles);
    return noChange;
  }
}

/** Usage: `style=${styles({ "margin-top": "4px" })}`. */
export const styles = directive(StylesDirective);
