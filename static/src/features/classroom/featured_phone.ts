// Draws a student's phone in the top row of the classroom's election queue. Lengths are in SVG units.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { classMap } from "lit/directives/class-map.js";
import { formatOrdinal } from "../../format/numbers";
import type { Phone } from "../../live/protocol";
import { styles } from "../../ui/styles_directive";
import { formatPhoneZnode } from "./queue";

const SLOT_SPACING = 145;
export const FIRST_SLOT_X = 60;
const CIRCLE_RADIUS = 36;
export const CIRCLE_Y = 116;

export interface DiagramEntry {
  name: string;
  /** Its state is "gone" once its znode has been deleted. */
  phone: Phone;
  /** The position in the queue, starting at 1. Undefined for departed phones and during an open quiz question. */
  position: number | undefined;
  /** The number of the step in the diagram's caption that mentions this phone. */
  step: number | undefined;
  /** Whether this is the viewer's phone. */
  isOwn: boolean;
  isLeader: boolean;
}

/** Returns the center of a slot, which is a position in the top row. The leftmost slot is 0. */
export function getSlotX(slot: number): number {
  return FIRST_SLOT_X + slot * SLOT_SPACING;
}

/** Draws a phone as a circle, or as a tombstone once it is gone. Its parts are placed relative to its center. */
export function renderFeaturedPhone(entry: DiagramEntry, slot: number): SVGTemplateResult {
  const { name, phone, step, isOwn, isLeader } = entry;
  const hasDeparted = phone.state === "gone";
  const classes = classMap({
    "is-gone": hasDeparted,
    "is-unresponsive": phone.state === "unresponsive",
    // The state "in" means that the phone has a znode and a live session.
    "is-leader": isLeader && phone.state === "in",
    "is-own": isOwn,
  });
  const transform = `translate(${getSlotX(slot)}px, ${CIRCLE_Y}px)`;
  // The step number goes at the top right of a tombstone, and at the bottom right of a circle.
  const stepTransform = hasDeparted ? "translate(30 -32)" : "translate(32 30)";
  return svg`<g class="queued-phone ${classes}" style=${styles({ transform })}>
    ${hasDeparted ? renderTombstone() : renderCircle(entry)}
    <text class="name" y="64">${name}${isOwn ? " (you)" : nothing}</text>
    <text class="znode" y="87">${phone.state === "unresponsive" ? "unresponsive" : formatPhoneZnode(phone)}</text>
    ${step ? renderStepMarker(step, stepTransform) : nothing}
  </g>`;
}

function renderTombstone(): SVGTemplateResult {
  return svg`<path class="disc" d="M-31 36V-7a31 31 0 0 1 62 0V36Z"></path>
    <path class="ground-line" d="M-42 36h84"></path>`;
}

function renderCircle({ position, isLeader }: DiagramEntry): SVGTemplateResult {
  const crown = svg`<circle class="halo" r="41"></circle>
    <use class="crown" href="#i-crown" x="-26" y="-77" width="52" height="34"></use>`;
  return svg`${isLeader ? crown : nothing}
    <circle class="disc" r=${CIRCLE_RADIUS}></circle>
    <text class="queue-position" y="11">${position ? formatOrdinal(position) : nothing}</text>`;
}

function renderStepMarker(step: number, transform: string): SVGTemplateResult {
  return svg`<g class="queue-step" transform=${transform}><circle r="13"></circle><text y="6">${step}</text></g>`;
}
