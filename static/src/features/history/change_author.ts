import { html, nothing, type TemplateResult } from "lit";
import type { RecordedChange } from "../../api/endpoints";
import { escapeInvisible, renderEscaped } from "../../format/names";
import type { AppComponent } from "../../ui/app_component";

export const UNKNOWN_AUTHOR = "The author is unknown.";

/** Renders the user, process or session that made a change. Returns null if none is known. */
export function renderChangeAuthor(
  host: AppComponent,
  { author, session, client }: RecordedChange,
): TemplateResult | null {
  const name = author ? html`<b>${renderEscaped(author)}</b>` : null;
  // All users of Zooscope share its ZooKeeper session, so that session's ID is not worth showing.
  const isZooscopeSession = session === host.view.status?.session;
  if (name && isZooscopeSession) return html`${name}, via Zooscope`;
  if (!session) return name;
  const showSession = () => host.services.navigation.showSession({ id: session, showWrites: true });
  // prettier-ignore
  const link = html`<button type="button" class="link" data-tooltip="View session activity" @click=${showSession}
    >session ${session}</button>`;
  return html`${name ? html`${name}, ` : nothing}${link} from ${escapeInvisible(client) || "an unknown address"}`;
}
