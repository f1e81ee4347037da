import type { ServerSpec } from "../../api/endpoints";

const MAX_SERVER_ID = 255;
const MAX_PORT = 65_535;
/** The names match those of `ServerSpec`, in which `client`, `quorum` and `election` are port numbers. */
const FIELDS = ["id", "host", "client", "quorum", "election"] as const;

export type NewServerField = (typeof FIELDS)[number];
export type MemberRole = NonNullable<ServerSpec["role"]>;

/** The form input for a server to add to the ensemble. */
export interface NewServerInput {
  readonly values: Readonly<Record<NewServerField, string>>;
  readonly role: MemberRole;
  /** The fields that the user has typed in. Only these show validation errors. */
  readonly editedFields: ReadonlySet<NewServerField>;
}

/** The ports that ZooKeeper's documentation uses. */
const DEFAULT_PORTS = { client: 2181, quorum: 2888, election: 3888 };

/** Returns the initial form input, which proposes the next free ID and the ports of the last member. */
export function createNewServer(members: readonly ServerSpec[]): NewServerInput {
  const highestId = Math.max(0, ...members.map(({ id }) => Number(id)));
  const lastMember = members.at(-1);
  const values = {
    id: String(highestId + 1),
    host: "",
    // The client port is optional in a server's configuration line, and is 0 if it is missing.
    client: String(lastMember?.client || DEFAULT_PORTS.client),
    quorum: String(lastMember?.quorum ?? DEFAULT_PORTS.quorum),
    election: String(lastMember?.election ?? DEFAULT_PORTS.election),
  };
  return { values, role: "participant", editedFields: new Set() };
}

export function withFieldValue(server: NewServerInput, field: NewServerField, value: string): NewServerInput {
  return {
    ...server,
    values: { ...server.values, [field]: value.trim() },
    editedFields: new Set(server.editedFields).add(field),
  };
}

/** Returns an error message, or "" if the field is valid. The backend performs further checks. */
export function getFieldError(server: NewServerInput, field: NewServerField): string {
  const value = server.values[field];
  switch (field) {
    case "host":
      return value ? "" : "Enter a host name or address that all other servers can reach.";
    case "id":
      return isIntegerUpTo(value, MAX_SERVER_ID) ? "" : `Enter the server’s myid, from 1 to ${MAX_SERVER_ID}.`;
    default:
      return isIntegerUpTo(value, MAX_PORT) ? "" : `Enter a port from 1 to ${MAX_PORT}.`;
  }
}

export function isNewServerValid(server: NewServerInput): boolean {
  return FIELDS.every((field) => getFieldError(server, field) === "");
}

export function toServerSpec({ values, role }: NewServerInput): ServerSpec {
  const { id, host, client, quorum, election } = values;
  return { id, host, client: Number(client), quorum: Number(quorum), election: Number(election), role };
}

function isIntegerUpTo(text: string, max: number): boolean {
  return /^[1-9]\d*$/.test(text) && Number(text) <= max;
}
