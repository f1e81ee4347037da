/** Whether the ID is a `myid`. Servers whose `myid` is unknown are identified by their address. */
export function isNumericServerId(id: string): boolean {
  return /^\d{1,3}$/.test(id);
}

/** Returns a label that fits into a server's square icon: the `myid`, or a dot if the ID is an address. */
export function formatShortServerId(id: string): string {
  return isNumericServerId(id) ? id : "·";
}

/** Orders IDs numerically, so that "2" comes before "10". */
export function compareServerIds(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
}
