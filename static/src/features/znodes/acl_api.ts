import type { ApiClient } from "../../api/client";
import type { Acl } from "../../api/endpoints";
import type { AclEntry } from "../../format/acl";
import type { ErrorInfo } from "../../live/protocol";
import type { ZooscopeIdentities } from "./lockouts";

export interface ZnodeAcl {
  entries: readonly AclEntry[];
  aversion: number;
  /** Why Zooscope cannot change the ACL, if that is known. */
  aclProblem: ErrorInfo | null;
  /** Why Zooscope cannot change the data, if that is known. */
  dataProblem: ErrorInfo | null;
  /** The identities of Zooscope's own session, or null if the servers do not report them. */
  identities: ZooscopeIdentities;
}

export interface AclResult {
  acl: ZnodeAcl | null;
  problem: ErrorInfo | null;
}

const MALFORMED_RESPONSE: ErrorInfo = { code: "failed", message: "Could not parse the server’s response.", hint: "" };

/**
 * Fetches the ACL of a znode. With `allowStale`, it may return the last known ACL during an outage. Such an ACL is for
 * display only. It lacks Zooscope's identities, which are needed to check whether an edit would lock Zooscope out.
 */
export async function fetchAcl(api: ApiClient, path: string, { allowStale = false } = {}): Promise<AclResult> {
  const outcome = await api.request("GET", "/api/acl", { query: { path, allow_stale: allowStale } });
  if (!outcome.ok) return { acl: null, problem: outcome.problem };
  const acl = parseAcl(outcome.value);
  return { acl, problem: acl ? null : MALFORMED_RESPONSE };
}

/** Parses the ACL in a response, or the current ACL in a version conflict. */
export function parseAcl(response: Partial<Acl>): ZnodeAcl | null {
  const { acl, aversion } = response;
  if (!Array.isArray(acl) || typeof aversion !== "number") return null;
  return {
    entries: acl,
    aversion,
    aclProblem: response.acl_problem ?? null,
    dataProblem: response.data_problem ?? null,
    identities: response.identities?.map(([scheme, name]) => [String(scheme), String(name)]) ?? null,
  };
}
