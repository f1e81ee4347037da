import { html, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form";
import { textField } from "../../ui/form_fields";

const OPTION_LETTERS = ["a", "b", "c", "d"];
const OPTIONS_HINT = "Two options are enough. You mark the correct one after the vote.";

/** Lets the lecturer ask the class a multiple-choice question. */
@customElement("zs-question-dialog")
export class QuestionDialog extends Dialog {
  readonly kind = "ask";

  @state() private question = "";
  @state() private options = OPTION_LETTERS.map(() => "");

  private readonly form = new FormController(this, {
    describe: () => "Ask a question",
    isValid: () => this.question.trim() !== "" && this.filledOptions.length > 1,
    send: () =>
      this.services.api.request("POST", "/api/classroom/question", {
        body: { text: this.question, options: this.filledOptions },
      }),
    onSuccess: () => this.close(),
  });

  override get isDirty(): boolean {
    return this.question !== "" || this.filledOptions.length > 0;
  }

  private get filledOptions(): string[] {
    return this.options.map((option) => option.trim()).filter(Boolean);
  }

  protected override render(): TemplateResult {
    const questionField = textField({
      label: "Question",
      value: this.question,
      placeholder: "Who is the next leader?",
      autofocus: true,
      mono: false,
      onInput: (value) => (this.question = value),
    });
    const optionFields = this.options.map((option, index) =>
      textField({
        label: `Option ${OPTION_LETTERS[index]}`,
        value: option,
        hint: index === this.options.length - 1 ? OPTIONS_HINT : undefined,
        mono: false,
        onInput: (value) => (this.options = this.options.with(index, value)),
      }),
    );
    return this.form.render(
      html`<h2 id="dialog-title">Ask a question</h2>
        ${questionField}${optionFields}`,
      { label: "Ask" },
    );
  }
}
