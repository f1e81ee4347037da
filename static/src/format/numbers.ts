// Formats counts, rates, sizes and zxids.
import { escapeInvisible } from "./names";

/** Formats a whole number: '100,000'. */
export function formatCount(number: number): string {
  return number.toLocaleString("en-US");
}

/** Formats a count with its noun: '1 znode', '3,000 znodes' */
export function pluralize(n: number, singular: string, plural = `${singular}s`): string {
  return `${formatCount(n)} ${n === 1 ? singular : plural}`;
}

/** Formats an ordinal number: '1st', '22nd', '113th' */
export function formatOrdinal(n: number): string {
  const lastTwoDigits = n % 100;
  if (lastTwoDigits >= 11 && lastTwoDigits <= 13) return `${n}th`;
  const endingsByLastDigit: Record<number, string> = { 1: "st", 2: "nd", 3: "rd" };
  return `${n}${endingsByLastDigit[n % 10] ?? "th"}`;
}

/** Rounds to one decimal below ten, and to an integer otherwise: '0', '3.4', '35', '1,203'. */
export function formatDecimal(value: number): string {
  // From 9.95 on, the value rounds to ten.
  return value < 9.95 ? String(Math.round(value * 10) / 10) : formatCount(Math.round(value));
}

/** Formats a rate per second, or per minute or hour if the number would be below one: '3.4/s', '12/h'. */
export function formatRate(eventCount: number, durationMs: number): string {
  const perSecond = (eventCount * 1000) / Math.max(durationMs, 1000);
  if (perSecond >= 1) return `${formatDecimal(perSecond)}/s`;
  return perSecond * 60 >= 1 ? `${formatDecimal(perSecond * 60)}/min` : `${formatDecimal(perSecond * 3600)}/h`;
}

/** Formats a size: '148 B', '64 KiB', '1.5 MiB', '7.8 GiB'. */
export function formatBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB"];
  let value = bytes;
  let unitIndex = 0;
  // From 1023.5 on, the value would round to 1024.
  while (value >= 1023.5 && unitIndex < units.length - 1) {
    value /= 1024;
    unitIndex += 1;
  }
  // Show one decimal, unless the value rounds to 100 or more.
  const rounded = value < 99.95 ? Math.round(value * 10) / 10 : Math.round(value);
  return `${rounded} ${units[unitIndex]}`;
}

type ZxidNotation = "hexadecimal" | "epoch:counter";
let zxidNotation: ZxidNotation = "hexadecimal";

/** The lab uses `epoch:counter` on every page, because its scenarios and message diagrams teach that notation. */
export function setZxidNotation(notation: ZxidNotation): void {
  zxidNotation = notation;
}

/** Formats a zxid as ZooKeeper logs it, '0x20000000e', or as '2:14'. Malformed input is escaped and truncated. */
export function formatZxid(zxid: string): string {
  if (!/^0x[0-9a-f]{1,16}$/i.test(zxid)) return escapeInvisible(zxid).slice(0, 24);
  const value = BigInt(zxid);
  return zxidNotation === "hexadecimal" ? `0x${value.toString(16)}` : `${value >> 32n}:${value & 0xffffffffn}`;
}

/** Returns, for example, "35/s" or "3.4/s". */
export function formatTaskRate(tasksPerSecond: number): string {
  return `${formatDecimal(tasksPerSecond)}/s`;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

export function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
