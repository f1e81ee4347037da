import { html, type TemplateResult } from "lit";

const TIME_RANGES = [
  { hours: 1, label: "Last hour" },
  { hours: 24, label: "Last day" },
  { hours: 0, label: "All time" },
];

/** Renders buttons that select a time range in hours, where 0 means all time. */
export function timeRangeButtons(selectedHours: number, onSelect: (hours: number) => void): TemplateResult[] {
  return TIME_RANGES.map(
    ({ hours, label }) =>
      html`<button type="button" aria-pressed=${selectedHours === hours} @click=${() => onSelect(hours)}>
        ${label}
      </button>`,
  );
}
