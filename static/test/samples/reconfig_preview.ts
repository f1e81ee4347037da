// A fake API endpoint that previews the effect of a reconfig on a three-server ensemble, in which server 2 leads.
import type { Reconfigure, ServerSpec } from "../../src/api/endpoints";
import type { MemberRole } from "../../src/features/ensemble/reconfig_draft";
import { describeVoterChange } from "../../src/format/quorum";
import type { RequestHandler } from "./fake_api";

/** The version of the ensemble's configuration. */
export const VERSION = "0x500001a2d";

export const MEMBERS: ServerSpec[] = [1, 2, 3].map((n) => ({
  id: String(n),
  host: `zk${n}.example.internal`,
  quorum_port: 2888,
  election_port: 3888,
  client_port: 2181,
}));

const LEADER_ID = "2";
const UNREACHABLE_STATUS = "does not respond: connection refused";

const buildQuorum = ({ size, up }: { size: number; up: number }) => {
  const required = Math.floor(size / 2) + 1;
  const hasQuorum = up >= required;
  const margin = hasQuorum ? `can lose ${up - required || "none"}` : `has ${up || "none"}`;
  return {
    size,
    required,
    up,
    fault_tolerance: Math.max(0, up - required),
    has_quorum: hasQuorum,
    message: `needs ${required} of ${size}, ${margin}`,
  };
};

/** Returns the reason why a request is refused, or null if it is accepted. */
function getRefusal(refusalCode: string, unreachableIds: string[]): object | null {
  if (refusalCode) {
    return {
      code: refusalCode,
      message:
        "The ACL of /zookeeper/config does not let Zooscope write it, so Zooscope cannot reconfigure the " +
        "ensemble. Zooscope is authenticated as anonymous.",
      hint:
        "As the ZooKeeper superuser, run: setAcl /zookeeper/config world:anyone:r,digest:USER:HASH:rw. See " +
        "'zooscope docs reconfiguration'.",
    };
  }
  if (!unreachableIds.length) return null;
  const message = `Server ${unreachableIds[0]} ${UNREACHABLE_STATUS}, so nothing was changed.`;
  return {
    code: "invalid-state",
    message,
    hint:
      "Start the server with an empty dataDir (apart from myid), an empty dataLogDir, and a configuration that lists " +
      "the current members and the server itself. Try again when it is in sync. If it has data from earlier use, it " +
      "can win an election and replace the whole tree.",
  };
}

function getMemberStatus(id: string, unreachableIds: string[]): object {
  if (unreachableIds.includes(id)) return { message: UNREACHABLE_STATUS };
  return {
    message: id === LEADER_ID ? "is the leader" : "is a follower, in sync",
    counts_toward_quorum: true,
    in_sync: true,
  };
}

/** Computes the preview of `request`. If `refusalCode` is set, the request is refused with that code. */
function buildPreview(request: Reconfigure, refusalCode = ""): object {
  const { add = [], remove = [], roles = {} } = request;
  const after = [
    ...MEMBERS.filter(({ id }) => !remove.includes(id)).map((spec): ServerSpec => ({
      ...spec,
      ...(roles[spec.id] ? { role: roles[spec.id] as MemberRole } : {}),
    })),
    ...add,
  ];
  const voters = after.filter(({ role }) => role !== "observer");
  // A new server whose address ends in ".9" is treated as unreachable.
  const unreachableIds = add.filter(({ host }) => host.endsWith(".9")).map(({ id }) => id);
  const reachableVoters = voters.filter(({ id }) => !unreachableIds.includes(id));
  const refused = getRefusal(refusalCode, unreachableIds);
  return {
    version: VERSION,
    before: MEMBERS,
    after,
    quorum_before: buildQuorum({ size: MEMBERS.length, up: MEMBERS.length }),
    quorum_after: buildQuorum({ size: voters.length, up: reachableVoters.length }),
    message: describeVoterChange(MEMBERS.length, voters.length),
    member_status: Object.fromEntries(after.map(({ id }) => [id, getMemberStatus(id, unreachableIds)])),
    notes: remove.length
      ? [
          "Removing a server does not stop its process. Clients stay connected to a removed server until you " +
            "stop it.",
        ]
      : [],
    ...(refused ? { refusal: refused } : {}),
  };
}

/** Responds to `/api/ensemble/preview`. */
export function reconfigPreviewHandler(refusalCode = ""): RequestHandler {
  return ({ pathname, body }) =>
    pathname === "/api/ensemble/preview" ? buildPreview((body ?? {}) as Reconfigure, refusalCode) : undefined;
}
