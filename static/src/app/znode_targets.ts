import { type ActionTarget, currentTargets } from "../features/znodes";
import type { Services } from "../ui/services";
import type { Navigation } from "./navigation";

/** Returns the znodes that an action applies to: those that are checked in the tree, or else the selected one. */
export function getZnodeTargets({ store, znodeSelection }: Services, { selection }: Navigation): ActionTarget[] {
  return currentTargets({ selection, store }, znodeSelection);
}
