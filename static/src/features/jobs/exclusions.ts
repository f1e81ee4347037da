// The controls with which the user leaves znodes out of a copy, import, upload or restore.
import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import type { Difference, Job } from "../../api/endpoints";
import { isInSubtree, joinPath } from "../../format/paths";
import { truncateName } from "../../format/truncated_names";
import { resolvePath } from "./job_summary";
import { type Choose, type PlanParameters, renderLink } from "./review_choices";

export class Exclusions {
  constructor(
    /** What the job does to a row that is checked, such as "Copy". */
    private readonly verb: string,
    private readonly parameters: PlanParameters,
    private readonly dryRun: Job,
    private readonly choose: Choose,
  ) {}

  /**
   * Renders the checkbox with which the user includes a row in the job, or leaves it out.
   *
   * If `isGroup` is true, the row is only a heading for other rows. Its checkbox then applies to all descendants of
   * `path`: clearing the one for /app/rules leaves out every path that begins with "/app/rules/".
   */
  renderCheckbox(path: string, { status, differs = [], frequent }: Difference, isGroup: boolean): TemplateResult {
    const { parameters, choose } = this;
    const { exclude = [], delete_extra: deletes, exclude_frequent: excludesFrequent } = parameters;
    const pattern = isGroup ? joinPath(path, "*") : path;
    // If the user leaves out any part of an extra subtree, the backend keeps that whole subtree. Checking a box again
    // must therefore remove every exclusion within the subtree.
    const isKept = status === "extra" && differs.includes("excluded");
    const keptRoot = isKept ? this.findExtraRoot(path) : "";
    const others = exclude.filter((other) => !covers(other, pattern) && !(isKept && isInSubtree(keptRoot, other)));
    const isExcluded = others.length < exclude.length;
    const isUntouched = (status === "extra" && !(deletes && isKept)) || (status === "skip" && !isExcluded);
    // A row that was just checked again still has the status "skip", until the next plan arrives.
    const isReturning = status === "skip" && differs.includes("excluded") && this.wasExcluded(pattern);
    if ((isUntouched && !isReturning) || (frequent && excludesFrequent))
      return html`<span class="review-include"></span>`;
    const toggle = ({ target }: Event): void => {
      // The status of a row that is left out can take fewer lines, which would move the rows below it.
      const row = (target as Element).closest("li")!;
      row.style.minHeight = `${row.getBoundingClientRect().height}px`;
      choose(isExcluded ? { exclude: others } : addExclusions(parameters, [pattern]));
    };
    return html`<input
      type="checkbox"
      class="review-include"
      aria-label="${status === "delete" || isKept ? "Delete" : this.verb} ${isGroup ? "the znodes under " : ""}${truncateName(path)}"
      data-tooltip="Clear this checkbox to leave the znode unchanged"
      .checked=${live(!isExcluded)}
      @change=${toggle}
    />`;
  }

  renderSubtreeLink(path: string): unknown {
    const { parameters } = this;
    const descendants = joinPath(path, "*");
    if (parameters.exclude?.some((pattern) => covers(pattern, descendants))) return nothing;
    const leaveOut = () => this.choose(addExclusions(parameters, [path, descendants]));
    return html`<p class="field-message">${renderLink("Leave out this znode and its descendants", leaveOut)}</p>`;
  }

  private wasExcluded(path: string): boolean {
    return Boolean(this.dryRun.parameters.exclude?.some((pattern) => covers(pattern, path)));
  }

  /** Returns the topmost znode at or above `path` that exists only at the destination. */
  private findExtraRoot(path: string): string {
    const destination = this.parameters.to ?? this.parameters.path;
    // Parents precede their children.
    const roots = this.dryRun.report!.differences.filter(({ status }) => status === "extra");
    return roots.map((row) => resolvePath(destination, row.path)).find((root) => isInSubtree(root, path)) ?? path;
  }
}

export function addExclusions({ exclude = [] }: PlanParameters, patterns: readonly string[]): Partial<PlanParameters> {
  return { exclude: [...new Set([...exclude, ...patterns])] };
}

/** Whether an exclusion matches a path. An exclusion that ends in * matches every path with that beginning. */
function covers(excluded: string, path: string): boolean {
  return excluded === path || (excluded.endsWith("*") && path.startsWith(excluded.slice(0, -1)));
}
