// Labels for groups and their znodes. A group is a set of clients that coordinate through one znode, such as
// the candidates of an election.
import { escapeInvisible } from "../../format/names";
import { parseSequentialName, type SequentialName } from "../../format/sequential_names";
import { nameOf } from "../../format/paths";
import type { Group } from "../../live/protocol";

const GROUP_KINDS: Record<Group["kind"], string> = {
  // The kind is "" if the group matches no known recipe.
  "": "ephemeral znodes",
  election: "election",
  lock: "lock",
  membership: "group",
  registry: "registry",
};

/** Returns a label such as "lock". For the election of a recognized application, returns its name, such as "Kafka". */
export function formatGroupKind(group: Group): string {
  // `role` is what an application calls its leader, such as "controller". It is set only if Zooscope has recognized the
  // application from the layout of its znodes. `layout` is then the application's name.
  return group.kind === "election" && group.role ? escapeInvisible(group.layout) : GROUP_KINDS[group.kind];
}

/**
 * Splits a name such as "c_0000000003" into prefix, leading zeros and digits. A name without a sequence number is
 * returned as the prefix.
 */
export function splitZnodeName(path: string): SequentialName {
  const name = escapeInvisible(nameOf(path));
  return parseSequentialName(name) ?? { prefix: name, zeros: "", digits: "" };
}
