import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import type { Activity, MessageDiagram } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { formatTimeOfDay } from "../../format/times";
import type { ErrorInfo } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { errorNote } from "../../ui/form";
import { QueryParam } from "../../ui/query_param";
import "./message_diagram";
import "./recent_messages.css";

const REFRESH_INTERVAL_MS = 1_500;

interface Recent {
  activities?: Activity[];
  shown?: { activity: Activity; diagram: MessageDiagram } | undefined;
  notice?: string | undefined;
  error?: ErrorInfo | null;
}

/** The diagram of the lab's latest write or election, or of an earlier one that the user selects. */
@customElement("zs-recent-messages")
export class RecentMessagesPanel extends AppComponent {
  /** The ID of the selected activity, or the time of a server's event, or "" to follow the newest. */
  private readonly selection = new QueryParam<string>(this, "activity", "");

  private readonly task = new Task(this, {
    args: () => [this.selection.value, this.view.playback === null] as const,
    task: ([id, isLive], { signal }) => (isLive ? this.load(id, signal) : initialState),
  });

  constructor() {
    super();
    new IntervalController(this, REFRESH_INTERVAL_MS, () => {
      if (!document.hidden && this.task.status !== TaskStatus.PENDING) void this.task.run();
    });
  }

  /** The previous diagram stays on screen if the request fails, or if newer activities have displaced it. */
  private async load(id: string, signal: AbortSignal): Promise<Recent> {
    const { ok, value, error } = await this.services.api.request("GET", "/api/lab/messages", {
      query: { id },
      signal,
    });
    if (!ok) return { ...this.task.value, error };
    const { activities, selected, diagram } = value;
    const activity = activities.find((other) => other.id === selected);
    if (activity) return { activities, shown: { activity, diagram } };
    const shown = this.task.value?.shown;
    if (shown?.activity.id === id) return { activities, shown, notice: diagram.notice };
    const reason = id
      ? "These messages are no longer kept, or the event caused none."
      : "The servers have exchanged no messages.";
    return { activities, notice: diagram.notice || reason };
  }

  protected override render(): unknown {
    if (this.view.playback) return liveOnlyNotice(this.view);
    const { activities = [], shown, notice, error = null }: Recent = this.task.value ?? { notice: "Loading…" };
    return html`<section class="lab-section recent-messages" aria-label="Messages">
      <h2>${shown ? html`Messages at ${renderActivity(shown.activity, ":")}` : "Messages"}</h2>
      ${errorNote(error)} ${notice ? html`<p class="lab-hint">${notice}</p>` : nothing}
      ${shown ? html`<zs-message-diagram .diagram=${shown.diagram} .isSlide=${false}></zs-message-diagram>` : nothing}
      <h3>Recent activity</h3>
      <div class="recent-activities" role="group" aria-label="Recent activity">
        ${this.renderChoice("", "Follow the newest")}
        ${repeat(
          activities,
          ({ id }) => id,
          (activity) => this.renderChoice(activity.id, renderActivity(activity)),
        )}
      </div>
    </section>`;
  }

  private renderChoice(id: string, label: unknown): TemplateResult {
    const selectedId = this.selection.value && this.task.value?.shown?.activity.id;
    return html`<button type="button" aria-pressed=${id === selectedId} @click=${() => (this.selection.value = id)}>
      ${label}
    </button>`;
  }
}

const renderActivity = ({ at, description }: Activity, separator = ""): TemplateResult =>
  html`<time>${formatTimeOfDay(at)}</time>${separator} ${escapeInvisible(description)}`;
