import type { ApiClient } from "../api/client";
import { fetchPermissions, PathPermissions, permissionsFromNames } from "../live/permissions";
import { Observable } from "./observable";

/** The user's permissions on znodes, by path. */
export class PermissionStore extends Observable {
  paths = PathPermissions.NONE;
  user = "";
  private latestRequestId = 0;

  constructor(private readonly api: ApiClient) {
    super();
  }

  /**
   * Loads the paths at which the user's permissions apply, because the WebSocket reports only the permission `names`.
   * The request is skipped for a user without znode permissions, unless there are several clusters: such a user may
   * still be allowed to copy to another cluster.
   */
  async load(names: Iterable<string>, hasSeveralClusters = false): Promise<void> {
    const requestId = ++this.latestRequestId;
    const fallback = permissionsFromNames(names);
    if (fallback.canDoMoreThanRead || hasSeveralClusters) {
      const response = await fetchPermissions(this.api);
      if (requestId !== this.latestRequestId) return;
      this.paths = response?.paths ?? fallback;
      this.user = response?.user ?? "";
    } else {
      this.paths = PathPermissions.NONE;
    }
    this.notify();
  }
}
