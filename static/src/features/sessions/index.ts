export { renderExpireAction } from "./expire_action";
export { ExpireDialog } from "./expire_dialog";

/** Defines `<zs-sessions-page>`. Its code is loaded on demand, because other pages need only the exports above. */
export const loadSessionsPage = (): Promise<unknown> => import("./page");
