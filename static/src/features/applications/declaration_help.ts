import { html, type TemplateResult } from "lit";
import { nameOf } from "../../format/paths";
import type { Group } from "../../live/protocol";

/** A shorter prefix is not distinctive enough to identify an application's znodes. */
const MIN_PREFIX_LENGTH = 3;

/**
 * Explains how to make Zooscope recognize an unknown application. The user writes a declaration, which is a Python
 * object that describes the application's layout (the way it names and arranges its znodes).
 */
export function renderDeclarationHelp(group: Group): TemplateResult {
  return html`<h3 class="pane-heading">Declare this application</h3>
    <p class="pane-note">
      Zooscope does not recognize this layout, so it cannot identify a leader. You can declare it in a few lines of
      Python:
    </p>
    <pre class="declaration" tabindex="0" aria-label="Declaration template">${buildDeclaration(group)}</pre>
    <p class="pane-note">
      See <code>docs/guide/applications.md</code> for how to install a declaration and report member names and the
      leader.
    </p>`;
}

/** Returns Python code that matches the members by their common prefix or, failing that, by their parent's name. */
export function buildDeclaration(group: Group): string {
  const prefix = getCommonPrefix(group.members.map(({ path }) => nameOf(path)));
  const parent = nameOf(group.path);
  const isPrefixDistinctive = prefix.length >= MIN_PREFIX_LENGTH;
  const canUseParentUnescaped = /^[\w-]+$/.test(parent);
  const pattern = !isPrefixDistinctive && canUseParentUnescaped ? `${parent}/.+` : `${prefix}.+`;
  return (
    "from zkbridge.applications.declarations import Declaration\n\n" +
    `MY_APPLICATION = Declaration("My application", "${pattern}", "membership")`
  );
}

/**
 * Returns the prefix that all names share, without trailing digits, which could be part of a sequence number. The
 * prefix contains only characters that need no escaping in a regular expression.
 */
function getCommonPrefix(names: readonly string[]): string {
  let prefix = /^[\w-]*/.exec(names[0] ?? "")![0];
  for (const name of names) {
    while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  }
  return prefix.replace(/\d+$/, "");
}
