// The form that controls the workload. Its state is "creating" while tasks are added, "finishing" while the remaining
// ones run, and then "done".

import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { live } from "lit/directives/live.js";
import type { StartWorkload } from "../../api/endpoints";
import { formatCount, pluralize } from "../../format/numbers";
import type { Node, Workload } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { Draft } from "../../ui/draft";
import { icon } from "../../ui/icons";
import { isActionRunning } from "../actions";

const MAX_TASKS = 100_000;

/** The keys are the parameters of the `workload.start` action. */
const FIELDS = {
  tasks: { label: "Tasks", unit: "", errorLabel: "Tasks", min: 1, max: MAX_TASKS },
  rate: { label: "Tasks per second", unit: "", errorLabel: "Tasks per second", min: 1, max: 2_000 },
  seconds: { label: "Duration", unit: "s", errorLabel: "Seconds", min: 1, max: 600 },
  task_duration_ms: { label: "Time per task", unit: "ms", errorLabel: "Milliseconds per task", min: 0, max: 60_000 },
};

type WorkloadField = keyof typeof FIELDS;
/** A workload creates either a fixed number of tasks, or tasks at a fixed rate for some time. */
type WorkloadMode = "count" | "rate";

const FIELDS_BY_MODE: Record<WorkloadMode, WorkloadField[]> = {
  count: ["tasks", "task_duration_ms"],
  rate: ["rate", "seconds", "task_duration_ms"],
};

/** Starts, stops and clears the workload. While one is running, the fields show its settings and are disabled. */
@customElement("zs-workload-form")
export class WorkloadForm extends AppComponent {
  @property({ attribute: false }) workload: Workload | null = null;

  // A `Draft` keeps its value when the user leaves the page and returns.
  private readonly mode = new Draft<WorkloadMode>(this, "workload.mode", "count");
  private readonly inputs = new Draft(this, "workload.inputs", {
    tasks: "1000",
    rate: "50",
    seconds: "60",
    task_duration_ms: "20",
  });
  @state() private isConfirmingClear = false;

  private get runningWorkload(): Workload | null {
    return this.workload?.state === "creating" || this.workload?.state === "finishing" ? this.workload : null;
  }

  protected override willUpdate(): void {
    if (!this.workload) this.isConfirmingClear = false;
  }

  protected override render(): TemplateResult {
    const running = this.runningWorkload;
    const error = running ? "" : this.getError();
    const fieldNames = FIELDS_BY_MODE[this.mode.value];
    return html`<form class="workload-form" @submit=${this.start}>
      <fieldset class="workload-modes" ?disabled=${running !== null}>
        <legend class="visually-hidden">Workload type</legend>
        ${this.renderMode("count", "Fixed number")} ${this.renderMode("rate", "Fixed rate")}
      </fieldset>
      ${running ? this.renderRunningSettings(running) : fieldNames.map((name) => this.renderField(name))}
      <div class="workload-actions">
        <button
          type="submit"
          class="btn-line workload-start"
          ?disabled=${running !== null || error !== "" || this.isUnavailable("start")}
          aria-busy=${isActionRunning(this.view, "workload.start")}
        >
          ${icon("i-play")}Start
        </button>
        <button
          type="button"
          class="btn-line"
          ?disabled=${running?.state !== "creating" || this.isUnavailable("stop")}
          @click=${() => this.view.dispatch({ type: "workload", act: "stop" })}
        >
          ${icon("i-stop")}Stop
        </button>
        ${this.renderClearButton()}
      </div>
      <p class="workload-hint" data-invalid=${error !== ""} aria-live="polite">${error || this.getHint()}</p>
    </form>`;
  }

  private renderMode(mode: WorkloadMode, label: string): TemplateResult {
    const running = this.runningWorkload;
    const runningMode = running?.target_rate ? "rate" : "count";
    const isChecked = mode === (running ? runningMode : this.mode.value);
    return html`<label class="workload-mode"
      ><input
        type="radio"
        name="workload-mode"
        .checked=${live(isChecked)}
        @change=${() => (this.mode.value = mode)}
      />${label}</label
    >`;
  }

  private renderRunningSettings({
    target_rate: rate,
    tasks = 0,
    task_duration_ms: msPerTask = 0,
  }: Workload): TemplateResult[] {
    const fields = [this.renderField("tasks", tasks), this.renderField("task_duration_ms", msPerTask)];
    return rate ? [this.renderField("rate", rate), ...fields] : fields;
  }

  /** Renders an editable field or, if `fixedValue` is given, a disabled field with that value. */
  private renderField(name: WorkloadField, fixedValue?: number): TemplateResult {
    const { label, unit } = FIELDS[name];
    const isFixed = fixedValue !== undefined;
    const handleInput = (event: Event): void => {
      this.inputs.value = { ...this.inputs.value, [name]: (event.target as HTMLInputElement).value.trim() };
    };
    const input = html`<input
      inputmode="numeric"
      autocomplete="off"
      maxlength="7"
      .value=${live(isFixed ? String(fixedValue) : this.inputs.value[name])}
      ?disabled=${isFixed}
      aria-invalid=${!isFixed && !this.isValid(name)}
      @input=${handleInput}
    />`;
    return html`<label class="workload-field"
      >${label}<span>${input}${unit ? html`<span>${unit}</span>` : nothing}</span></label
    >`;
  }

  /** Clearing an unfinished workload takes a second click. */
  private renderClearButton(): TemplateResult | typeof nothing {
    const { workload, isConfirmingClear } = this;
    if (!workload) return nothing;
    const unfinishedCount = (workload.waiting ?? 0) + (workload.assigned ?? 0);
    const handleClick = (): void => {
      if (workload.state !== "done" && !this.isConfirmingClear) {
        this.isConfirmingClear = true;
        return;
      }
      this.isConfirmingClear = false;
      this.view.dispatch({ type: "workload", act: "clear" });
    };
    const cancel = () => (this.isConfirmingClear = false);
    return html`<button
        type="button"
        class="btn-line workload-clear"
        data-confirming=${isConfirmingClear}
        ?disabled=${this.isUnavailable("clear")}
        @click=${handleClick}
      >
        ${icon("i-x")}${isConfirmingClear ? `Clear ${pluralize(unfinishedCount, "unfinished task")}` : "Clear"}
      </button>
      ${isConfirmingClear ? html`<button type="button" @click=${cancel}>Cancel</button>` : nothing}`;
  }

  private isUnavailable(action: "start" | "stop" | "clear"): boolean {
    return this.view.connection.stale || isActionRunning(this.view, `workload.${action}`);
  }

  private getHint(): string {
    if (this.workload?.state === "creating") return "If you stop, existing tasks are still completed.";
    if (this.runningWorkload) return "No more tasks will be created. Existing tasks are being completed.";
    const nodes = Object.values(this.view.diagram?.nodes ?? {});
    const nodeCount = nodes.filter(canRunTasks).length;
    if (nodeCount === 0) return "There are no nodes to run the tasks. Add some first.";
    if (nodeCount === 1) return "The only node is the leader. Add another one as a worker.";
    // One of the nodes is the leader, which runs no tasks.
    return `${pluralize(nodeCount - 1, "worker")} will run the tasks.`;
  }

  private isValid(name: WorkloadField): boolean {
    const input = this.inputs.value[name];
    return /^\d+$/.test(input) && Number(input) >= FIELDS[name].min && Number(input) <= FIELDS[name].max;
  }

  /** Returns why the input is invalid, or "" if it is valid. */
  private getError(): string {
    const invalidName = FIELDS_BY_MODE[this.mode.value].find((name) => !this.isValid(name));
    if (invalidName) {
      const { errorLabel, min, max } = FIELDS[invalidName];
      return `${errorLabel}: a whole number from ${formatCount(min)} to ${formatCount(max)}.`;
    }
    const taskCount = Number(this.inputs.value.rate) * Number(this.inputs.value.seconds);
    if (this.mode.value === "rate" && taskCount > MAX_TASKS)
      return `That would be ${formatCount(taskCount)} tasks. The limit is ${formatCount(MAX_TASKS)}.`;
    return "";
  }

  private readonly start = (event: Event): void => {
    event.preventDefault();
    if (this.getError() !== "") return;
    const body: StartWorkload = {};
    for (const name of FIELDS_BY_MODE[this.mode.value]) body[name] = Number(this.inputs.value[name]);
    this.view.dispatch({ type: "workload", act: "start", body });
  };
}

/** A "dead" node has lost its session, and an "orphaned" one is a leftover znode without a process. */
function canRunTasks(node: Node): boolean {
  return node.state !== "dead" && node.state !== "orphaned";
}
