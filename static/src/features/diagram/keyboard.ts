// Keyboard navigation between the diagram's nodes and servers.
import type { Point } from "../../ui/geometry";

/** Targets count as being in the same row if their vertical distance is at most this. */
const ROW_TOLERANCE_PX = 30;
/** Sideways distance is multiplied by this, so that a target straight ahead wins over a closer one to the side. */
const SIDEWAYS_PENALTY = 3;

/**
 * Moves the focus to the nearest node or server in the direction of an arrow key. Each focusable element has the class
 * `diagram-button`, and its position in `data-x` and `data-y`.
 */
export function handleArrowKey(event: KeyboardEvent): void {
  if (!event.key.startsWith("Arrow") || event.ctrlKey || event.altKey || event.metaKey) return;
  const targets = [...(event.currentTarget as Element).querySelectorAll<SVGElement>(".diagram-button")];
  const focusedIndex = targets.findIndex((target) => target.contains(event.target as Element));
  if (focusedIndex < 0) return;
  const points = targets.map(({ dataset }) => ({ x: Number(dataset["x"]), y: Number(dataset["y"]) }));
  event.preventDefault();
  event.stopPropagation();
  targets[findNeighbor(points, focusedIndex, event.key)]?.focus();
}

/** Returns the index of the nearest point in an arrow key's direction, or -1. Left and right stay in the row. */
export function findNeighbor(points: readonly Point[], startIndex: number, arrowKey: string): number {
  const start = points[startIndex];
  if (!start) return -1;
  const isHorizontal = arrowKey === "ArrowLeft" || arrowKey === "ArrowRight";
  const sign = arrowKey === "ArrowLeft" || arrowKey === "ArrowUp" ? -1 : 1;
  let bestIndex = -1;
  let bestCost = Infinity;
  for (const [index, point] of points.entries()) {
    const dx = point.x - start.x;
    const dy = point.y - start.y;
    const forward = sign * (isHorizontal ? dx : dy);
    const sideways = Math.abs(isHorizontal ? dy : dx);
    const isAhead = forward > 1;
    const leavesRow = isHorizontal && sideways > ROW_TOLERANCE_PX;
    if (!isAhead || leavesRow) continue;
    const cost = forward + SIDEWAYS_PENALTY * sideways;
    if (cost < bestCost) {
      bestCost = cost;
      bestIndex = index;
    }
  }
  return bestIndex;
}

/** Returns a keydown listener that makes an SVG element respond to Enter and Space like a button. */
export function activateOnKey(activate: () => void): (event: KeyboardEvent) => void {
  return (event) => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    activate();
  };
}
