import { Task } from "@lit/task";
import { nothing, type TemplateResult } from "lit";
import { formatCount } from "../format/numbers";
import type { AppComponent } from "./app_component";
import { note } from "./form";

/**
 * Warns if a subtree has ACLs with password digests that Zooscope cannot read. An export or copy cannot preserve such
 * ACLs, and they cannot be restored after a deletion. The check runs only once, because it reads every ACL.
 */
export class HiddenAclCheck {
  private readonly task;

  constructor(host: AppComponent, getPath: () => string) {
    this.task = new Task(host, {
      args: () => [getPath()] as const,
      task: ([path]) => host.services.api.request("GET", "/api/subtree/acls", { query: { path } }),
    });
  }

  render(): TemplateResult | typeof nothing {
    const outcome = this.task.value;
    if (!outcome?.ok || outcome.value.hidden === 0) return nothing;
    // `hidden` counts the znodes with such ACLs. `truncated` means that the check stopped after 2,000 znodes.
    const { hidden, truncated } = outcome.value;
    const opening = truncated ? "Among the first 2,000 znodes, the" : "The";
    const acls = hidden === 1 ? "ACL of 1 znode" : `ACLs of ${formatCount(hidden)} znodes`;
    const digests = hidden === 1 ? "its password digest" : "their password digests";
    return note("unknown", `${opening} ${acls} cannot be restored, because ZooKeeper hides ${digests} from Zooscope.`);
  }
}
