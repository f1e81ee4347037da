// The form fields that set how much a simulated network link is slowed down.

/** The parameters of the `link.slow` action. */
export const SLOWDOWN_FIELDS = [
  { name: "latency", label: "Latency", unit: "ms", max: 60_000 },
  { name: "jitter", label: "Jitter", unit: "ms", max: 60_000 },
  { name: "rate", label: "Bandwidth", unit: "kB/s", max: 1_000_000 },
  { name: "loss", label: "Packet loss", unit: "%", max: 90 },
] as const;

export type SlowdownField = (typeof SLOWDOWN_FIELDS)[number];

/** The text that the user has typed into each field. */
export type SlowdownInputs = Record<SlowdownField["name"], string>;

export type SlowdownParameters = Partial<Record<SlowdownField["name"], number>>;

export function isFieldValid({ name, max }: SlowdownField, inputs: SlowdownInputs): boolean {
  const input = inputs[name];
  return input.trim() !== "" && Number(input) >= 0 && Number(input) <= max;
}

/** Converts valid inputs to numbers, and omits those that are zero. */
export function toSlowdownParameters(inputs: SlowdownInputs): SlowdownParameters {
  const entries = SLOWDOWN_FIELDS.map(({ name }) => [name, Number(inputs[name])] as const);
  return Object.fromEntries(entries.filter(([, value]) => value > 0));
}
