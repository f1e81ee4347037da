import { html, nothing, type TemplateResult } from "lit";
import { renderEscaped } from "../../format/names";
import { decodeName } from "../../format/decode_name";
import { nameOf } from "../../format/paths";

/** Renders the decoded form of a znode's percent-encoded name, such as a Dubbo URL. */
export function renderDecodedName(path: string): TemplateResult | typeof nothing {
  const decoded = decodeName(nameOf(path));
  if (!decoded) return nothing;
  const parameters = decoded.parameters.map(
    ({ name, value }) =>
      html`<div>
        <dt>${renderEscaped(name)}</dt>
        <dd>${renderEscaped(value)}</dd>
      </div>`,
  );
  return html`<section class="znode-decoded-name" aria-label="Decoded name">
    <h3>Decoded name</h3>
    <p class="znode-decoded-name-text">${renderEscaped(decoded.text)}</p>
    ${parameters.length ? html`<dl>${parameters}</dl>` : nothing}
  </section>`;
}
