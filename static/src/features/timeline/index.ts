/** Defines `<zs-timeline>`. Its code is loaded on demand, because only the lab has a timeline. */
export const loadTimeline = (): Promise<unknown> => import("./panel");
