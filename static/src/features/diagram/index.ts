/**
 * Defines `<zs-diagram>`, `<zs-node-pane>` and `<zs-node-bar>`. Their code is loaded on demand, because the production
 * overview does not need it.
 */
export const loadDiagram = (): Promise<unknown> => import("./panel");
