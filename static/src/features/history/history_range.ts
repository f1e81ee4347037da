// The History tab keeps its time range in the URL as `FROM-TO:PATH`. The path prevents the range from applying to the
// next selected znode.
import type { TimeRange } from "../../ui/navigation";

export function formatHistoryRange({ from, to }: TimeRange, path: string): string {
  return `${Math.floor(from)}-${Math.ceil(to)}:${path}`;
}

/** Returns null if the parameter is malformed or belongs to another znode. */
export function parseHistoryRange(param: string, path: string): TimeRange | null {
  const [, from, to, rangePath] = /^(\d+)-(\d+):(.*)$/s.exec(param) ?? [];
  return rangePath === path ? { from: Number(from), to: Number(to) } : null;
}
