import { html, type ReactiveControllerHost, type TemplateResult } from "lit";
import { checkbox, type Choice, radioGroup } from "../../ui/form_fields";

/** How a job handles existing znodes, ephemeral znodes and ACLs. The field names are those of the API. */
interface WriteOptionValues {
  existing: "fail" | "skip" | "overwrite";
  ephemerals: "skip" | "persistent";
  acl: boolean;
}

const EXISTING_CHOICES: readonly Choice<WriteOptionValues["existing"]>[] = [
  { value: "fail", label: "abort", description: "Abort if an existing znode differs." },
  { value: "skip", label: "skip", description: "Keep existing znodes and create missing ones." },
  { value: "overwrite", label: "overwrite", description: "Replace the data and ACL of existing znodes." },
];

const EPHEMERAL_CHOICES: readonly Choice<WriteOptionValues["ephemerals"]>[] = [
  { value: "skip", label: "skip", description: "Do not copy ephemeral znodes." },
  { value: "persistent", label: "make persistent", description: "Create persistent znodes instead." },
];

/** The form fields that are common to copying, moving, importing and restoring a subtree. */
export class WriteOptions {
  values: Readonly<WriteOptionValues> = { existing: "fail", ephemerals: "skip", acl: true };

  constructor(private readonly host: ReactiveControllerHost) {}

  set(changes: Partial<WriteOptionValues>): void {
    this.values = { ...this.values, ...changes };
    this.host.requestUpdate();
  }

  renderAll(): TemplateResult {
    return html`${this.renderExisting()} ${this.renderEphemerals()} ${this.renderAcl()}`;
  }

  renderExisting(): TemplateResult {
    return radioGroup("existing", "Existing znodes", this.values.existing, EXISTING_CHOICES, (existing) =>
      this.set({ existing }),
    );
  }

  renderEphemerals(): TemplateResult {
    return radioGroup("ephemerals", "Ephemeral znodes", this.values.ephemerals, EPHEMERAL_CHOICES, (ephemerals) =>
      this.set({ ephemerals }),
    );
  }

  renderAcl(): TemplateResult {
    const description = "Otherwise, any client can modify the new znodes.";
    return html`<fieldset class="choices">
      <legend>ACLs</legend>
      ${checkbox("Include ACLs", description, this.values.acl, (acl) => this.set({ acl }))}
    </fieldset>`;
  }
}
