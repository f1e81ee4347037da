import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { clusterUrl } from "../../api/urls";
import { decodeUrlName, escapeInvisible } from "../../format/names";
import { formatBytes, pluralize } from "../../format/numbers";
import { joinPath } from "../../format/paths";
import { renderTruncatedName } from "../../format/truncated_names";
import { isOnDemand } from "../../live/on_demand";
import { type PreviewedRow, RowPreviews } from "../../live/row_previews";
import { childrenTopic } from "../../live/topics";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { errorNote } from "../../ui/form";
import { onPlainClick } from "../../ui/links";
import { TopicController } from "../../ui/topic_controller";

const MAX_ROWS = 20;
/** Each new preview costs the ensemble a read, and the rows of a busy queue change all the time. */
const PREVIEW_INTERVAL_MS = 1_000;

/** Lists the first children of a znode, with the start of their values. */
@customElement("zs-first-children")
export class FirstChildren extends AppComponent {
  @property() path = "";

  private readonly topic = new TopicController(this, () =>
    childrenTopic(this.path, 0, this.services.tree.getChildQuery(this.path).order),
  );
  private previews: RowPreviews | undefined;
  private rows: PreviewedRow[] = [];

  constructor() {
    super();
    new IntervalController(this, PREVIEW_INTERVAL_MS, () => this.loadPreviews());
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.previews?.close();
  }

  protected override willUpdate(): void {
    const { order = [], rows = {} } = this.topic.value ?? {};
    this.rows = order
      .slice(0, MAX_ROWS)
      .flatMap((name) => (rows[name] ? [[joinPath(this.path, name), rows[name]] as const] : []));
    if ((this.rows.length && !this.previews) || this.services.store.frozen) this.loadPreviews();
  }

  private loadPreviews(): void {
    const { store } = this.services;
    this.previews ??= new RowPreviews(store.live, () => this.requestUpdate(), store.mayRead);
    // Previews come from the mirror and are not recorded.
    if (store.frozen || isOnDemand(this.view) || !this.isConnected) this.previews.close();
    else this.previews.load(this.rows);
  }

  protected override render(): TemplateResult {
    const { total = 0, unlisted = 0, problem = this.topic.error } = this.topic.value ?? {};
    const omittedCount = total + unlisted - this.rows.length;
    return html`<ul class="first-children" aria-label="Children">
        ${this.rows.map(this.renderRow)}
      </ul>
      ${omittedCount > 0 ? html`<p class="znode-empty">This list leaves out ${pluralize(omittedCount, "child", "children")}.</p>` : nothing}
      ${errorNote(problem)}`;
  }

  private readonly renderRow = ([path, { name, size, children, unreadable, redacted }]: PreviewedRow) => {
    const preview = this.previews?.values[path];
    let value: unknown = children ? html`<i>${pluralize(children, "child", "children")}</i>` : nothing;
    if (unreadable || redacted) value = html`<i>${unreadable ? "unreadable" : "redacted"}</i>`;
    else if (size) value = preview ? escapeInvisible(preview.text) : html`<i>${formatBytes(size)}</i>`;
    const open = (): void => {
      // The link is about to disappear, and would take the focus with it.
      this.closest(".znode-pane")?.querySelector("h2")?.focus();
      this.services.znodeSelection.clear();
      this.services.navigation.showZnode(path);
    };
    const { playback, now } = this.view;
    const url = clusterUrl(`/znodes?znode=${encodeURIComponent(path)}${playback ? `&at=${Math.ceil(now)}` : ""}`);
    return html`<li>
      <a class="link" href=${url} @click=${onPlainClick(open)}>${renderTruncatedName(decodeUrlName(name))}</a
      ><bdi>${value}</bdi>
    </li>`;
  };
}
