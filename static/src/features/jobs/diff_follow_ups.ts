import { withQuery } from "../../api/client";
import type { Job } from "../../api/endpoints";
import { clusterUrl } from "../../api/urls";
import type { TimeRange } from "../../ui/navigation";
import type { Services } from "../../ui/services";
import type { FollowUp } from "./job_dialog";
import { TransferDialog } from "./transfer_dialog";

/** Returns the buttons that the dialog of a finished diff job offers as next steps. `path` is the compared subtree. */
export function getDiffFollowUps(services: Services, path: string, job: Job): FollowUp[] {
  if (job.state !== "done") return [];
  const { from, to, left, right } = job.parameters;
  const isHistoryDiff = typeof from === "number" && typeof to === "number";
  if (isHistoryDiff) return getHistoryFollowUps(services, path, { from, to });
  const isSubtreeDiff = typeof left === "string" && typeof right === "string";
  if (isSubtreeDiff) return getCopyFollowUps(services, job, { left, right });
  // A diff with an export file has no next steps.
  return [];
}

function getHistoryFollowUps(services: Services, path: string, range: TimeRange): FollowUp[] {
  const openHistoryTab = (): void => {
    services.dialogs.close();
    services.navigation.showChanges(path, range);
  };
  const viewHistory: FollowUp = { label: "View history", variant: "quiet", onClick: openHistoryTab };
  if (!services.permissions.paths.allows("subtree.export", path)) return [viewHistory];
  const download = () => location.assign(clusterUrl(withQuery("/api/history/diff", { path, ...range })));
  return [{ label: "Download diff", variant: "quiet", onClick: download }, viewHistory];
}

/** Offers to copy each subtree over the other one, if that would change anything and the user is allowed to. */
function getCopyFollowUps(services: Services, job: Job, paths: { left: string; right: string }): FollowUp[] {
  const counts = job.report?.counts ?? {};
  const offerCopy = (source: "left" | "right", destination: "left" | "right"): FollowUp[] => {
    const hasZnodesToCopy = (counts["differs"] ?? 0) > 0 || (counts[`only-${source}`] ?? 0) > 0;
    if (!hasZnodesToCopy || !services.permissions.paths.allowsInSubtree("subtree.copy", paths[destination])) return [];
    const onClick = () => services.dialogs.open(new TransferDialog("copy", paths[source], paths[destination]));
    return [{ label: `Copy all to the ${destination}…`, variant: "quiet", onClick }];
  };
  return [...offerCopy("right", "left"), ...offerCopy("left", "right")];
}
