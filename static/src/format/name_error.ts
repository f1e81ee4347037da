import { getPathError } from "./path_error";
import { joinPath } from "./paths";

export interface NameOptions {
  /**
   * Whether missing parents are created. If so, the name may contain slashes. Leave this undefined if the form has no
   * such option; the error message then does not suggest it.
   */
  parents?: boolean;
  /** Whether the server appends a sequence number. If so, the name may be empty. */
  sequential?: boolean;
}

/** Returns an error message for the name of a new znode, or "" if the name is valid. */
export function getNameError(parent: string, name: string, { parents, sequential = false }: NameOptions = {}): string {
  if (name === "" && !sequential) return "Enter a name.";
  if (name.startsWith("/")) return "A name cannot start with '/'.";
  if (name.includes("/") && !parents) {
    return `A name cannot contain '/'${parents === undefined ? "." : ", unless you create missing parents."}`;
  }
  // Validate a sequential name with a placeholder for the ten digits that the server appends.
  return getPathError(joinPath(parent, sequential ? name + "0".repeat(10) : name));
}
