export { ExpireDialog, renderExpireAction } from "./expire_dialog";

/** Defines `<zs-sessions-page>`. Its code is loaded on demand, because other pages need only the exports above. */
export const loadSessionsPage = (): Promise<unknown> => import("./page");
