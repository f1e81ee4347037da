import { html, type TemplateResult } from "lit";
import type { Outcome } from "../api/client";
import { reportOutcome } from "../api/outcomes";
import type { ErrorInfo } from "../live/protocol";
import type { AppComponent } from "./app_component";
import { form, problemNote } from "./form";
import { formButtons, type SubmitButton } from "./form_buttons";

export interface FormOptions<Result> {
  /** Names the action in notifications, such as "Delete /config". */
  describe(): string;
  isValid(): boolean;
  send(): Promise<Outcome<Result>>;
  onSuccess(result: Result): void;
}

/**
 * The submission state of a dialog's form. The host component holds the values of the fields.
 *
 * Only one request runs at a time. An error is shown above the buttons until the next edit. If it is unknown whether a
 * request took effect, a toast also says so.
 */
export class FormController<Result = unknown> {
  isSubmitting = false;
  problem: ErrorInfo | null = null;

  constructor(
    private readonly host: AppComponent,
    private readonly options: FormOptions<Result>,
  ) {
    // An edit clears the error, but only once the field has stored its value: on "change" for choices, and on "input"
    // for text. Clearing it earlier would render the form with the old value, which would undo the edit.
    const clearProblem = ({ type, target }: Event): void => {
      const isChoice = (target as Element).matches("select, [type=checkbox], [type=radio], [type=file]");
      const isValueStored = isChoice ? type === "change" : type === "input";
      if (this.problem && isValueStored) this.setProblem(null);
    };
    host.addEventListener("input", clearProblem);
    host.addEventListener("change", clearProblem);
  }

  /** Renders the form: the fields, the error and the buttons. */
  render(fields: unknown, button: SubmitButton): TemplateResult {
    const buttons = formButtons({
      ...button,
      disabled: !this.options.isValid(),
      busy: this.isSubmitting,
      onCancel: this.host.services.dialogs.requestClose,
    });
    return form(html`${fields} ${problemNote(this.problem, scrollIntoView)} ${buttons}`, () => void this.submit());
  }

  /** Submits the form. Pass `send` to make a different request than the form's usual one. */
  async submit(send: FormOptions<Result>["send"] = () => this.options.send()): Promise<void> {
    if (this.isSubmitting || !this.options.isValid()) return;
    const { toasts } = this.host.services;
    const description = this.options.describe();
    this.isSubmitting = true;
    this.setProblem(null);
    const outcome = await send();
    this.isSubmitting = false;
    this.setProblem(outcome.problem);
    if (outcome.ok) this.options.onSuccess(outcome.value);
    else if (outcome.problem?.code === "unknown") reportOutcome(toasts, description, outcome);
  }

  setProblem(problem: ErrorInfo | null): void {
    this.problem = problem;
    this.host.requestUpdate();
  }
}

/** Waits for a frame, because the element is not yet in the document when its `ref` callback runs. */
function scrollIntoView(element?: Element): void {
  requestAnimationFrame(() => element?.scrollIntoView({ block: "nearest" }));
}
