import { html } from "lit";
import { keyed } from "lit/directives/keyed.js";
import "./clipboard";
import "./snippet.css";

/** Renders a setting or a command with a button that copies it. */
export function renderSnippet(snippet: string): unknown {
  // `keyed` keeps the button from saying "Copied" next to a different snippet.
  return keyed(
    snippet,
    html`<div class="snippet">
      <code class="mono">${snippet}</code>
      <zs-copy-button name="snippet" label="Copy" .getText=${() => snippet}></zs-copy-button>
    </div>`,
  );
}
