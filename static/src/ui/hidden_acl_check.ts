import { Task, TaskStatus } from "@lit/task";
import { nothing, type TemplateResult } from "lit";
import { formatCount } from "../format/numbers";
import type { AppComponent } from "./app_component";
import { note } from "./form";

/**
 * Warns if subtrees have ACLs with password digests that Zooscope cannot read. An export or copy cannot preserve such
 * ACLs, and they cannot be restored after a deletion. The check runs only once, because it reads every ACL.
 */
export class HiddenAclCheck {
  private readonly task;

  constructor(host: AppComponent, getPaths: () => readonly string[]) {
    this.task = new Task(host, {
      args: getPaths,
      task: async (paths) => {
        // `hidden` counts the znodes with such ACLs. The request for one subtree stops after 2,000 znodes.
        const result = { hidden: 0, isComplete: true };
        for (const path of paths) {
          if (!host.isConnected) return { ...result, isComplete: false };
          const { ok, value } = await host.services.api.request("GET", "/api/subtree/acls", { query: { path } });
          result.hidden += ok ? value.hidden : 0;
          result.isComplete &&= ok && !value.truncated;
        }
        return result;
      },
    });
  }

  get isRunning(): boolean {
    return this.task.status === TaskStatus.PENDING;
  }

  render(): TemplateResult | typeof nothing {
    const { hidden = 0, isComplete = true } = this.task.value ?? {};
    if (hidden === 0) return isComplete ? nothing : note("plain", "Not all ACLs were checked for hidden digests.");
    const count = `${isComplete ? "" : "at least "}${formatCount(hidden)}`;
    const acls = hidden === 1 ? `ACL of ${count} znode` : `ACLs of ${count} znodes`;
    const digests = hidden === 1 ? "its password digest" : "their password digests";
    return note("unknown", `The ${acls} cannot be restored, because ZooKeeper hides ${digests} from Zooscope.`);
  }
}
