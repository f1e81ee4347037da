import { formatZnodeKind } from "../../format/znode_kind";
import type { Znode } from "../../live/protocol";

type ZnodeKind = NonNullable<Znode["kind"]>;

export interface KindDescription {
  kind: ZnodeKind;
  /** The kind as it is displayed, such as "ephemeral sequential". */
  label: string;
  /** Explains why the kind is unknown, or is "" if the kind is known. */
  explanation: string;
}

/**
 * Describes the kind of a znode, such as persistent or container.
 *
 * ZooKeeper does not tell clients whether a znode is a container or has a TTL (ZOOKEEPER-3583). The kind can therefore
 * be "unknown", unless Zooscope receives the servers' transactions. As a fallback, this class remembers the kinds of
 * the znodes that the user has created in this browser tab.
 */
export class ZnodeKinds {
  private readonly createdZnodes = new Map<string, { kind: ZnodeKind; czxid: string }>();

  recordCreation(path: string, kind: ZnodeKind): void {
    this.createdZnodes.set(path, { kind, czxid: "" });
  }

  describe(znode: Znode): KindDescription {
    const kind = this.resolve(znode);
    const label = formatZnodeKind(kind, znode.sequential);
    if (kind !== "unknown") return { kind, label, explanation: "" };
    // Containers cannot be sequential.
    const candidates = znode.sequential ? "persistent or TTL" : "persistent, container or TTL";
    const explanation = `It is a ${candidates} znode. ZooKeeper does not expose the type to clients.`;
    return { kind, label: znode.sequential ? label : "not ephemeral", explanation };
  }

  private resolve({ path, kind = "persistent", stat }: Znode): ZnodeKind {
    const created = this.createdZnodes.get(path);
    if (kind !== "unknown" || !created || !stat) return kind;
    // The czxid is unknown at creation, so remember the first one that is seen. A different czxid later means that the
    // znode was re-created, possibly with another kind.
    created.czxid ||= stat.czxid;
    return created.czxid === stat.czxid ? created.kind : kind;
  }
}
