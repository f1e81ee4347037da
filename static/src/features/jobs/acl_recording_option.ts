import { nothing, type TemplateResult } from "lit";
import { isOnDemand } from "../../live/on_demand";
import type { Dialog } from "../../ui/dialog";
import { checkbox } from "../../ui/form_fields";

/** Lets a job delete or replace ACLs without first recording them. Changing it needs no new dry run. */
export class AclRecordingOption {
  /** The parameters to add to the request that applies the dry run. */
  parameters: { skip_acl_recording?: true } = {};

  constructor(private readonly host: Dialog) {}

  render(): TemplateResult | typeof nothing {
    // On-demand mode has no history, but the other cluster of a copy may have one.
    if (isOnDemand(this.host.view) && !this.host.targetCluster) return nothing;
    const description = "For an emergency. The job starts sooner, but a restore may lack some ACLs.";
    return checkbox("Skip ACL recording", description, "skip_acl_recording" in this.parameters, (isChecked) => {
      this.parameters = isChecked ? { skip_acl_recording: true } : {};
      this.host.requestUpdate();
    });
  }
}
