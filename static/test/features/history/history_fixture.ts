import { html } from "lit";
import type { RecordedChange } from "../../../src/api/endpoints";
import "../../../src/features/history";
import type { Znode } from "../../../src/live/protocol";
import { OperatorPage } from "../jobs/support";

export const PATH = "/app/config";

/** Returns a recorded write to PATH. A higher `sequence` makes it more recent. */
export function change(sequence: number, overrides: Partial<RecordedChange> = {}): RecordedChange {
  return {
    id: `${sequence}-0`,
    zxid: `0x${sequence}`,
    at: 1_700_000_000_000 + sequence,
    kind: "data",
    path: PATH,
    session: "",
    author: "",
    client: "",
    version: 1,
    writes: 1,
    is_zxid_exact: true,
    data: null,
    missing_reason: "",
    acl: null,
    from: null,
    ...overrides,
  };
}

/** Mounts the history of PATH. `changes` are oldest first, as in the API, but the tab lists the newest first. */
export async function mountHistory(changes: RecordedChange[], znode: Znode | null = null): Promise<OperatorPage> {
  const page = await OperatorPage.create(({ pathname, query }) => {
    if (pathname !== "/api/history") return undefined;
    const end = query.has("before") ? changes.findIndex(({ id }) => id === query.get("before")) : changes.length;
    const matches = changes.slice(0, end).filter(({ path }) => path === query.get("path") || query.has("recursive"));
    // As the API does, return only the newest `limit` changes.
    return [200, matches.slice(-Number(query.get("limit")))];
  });
  // The "Use this value" buttons appear only if an editor is available.
  page.services.editor.open = () => {};
  await page.render(html`<zs-history-tab .path=${PATH} .znode=${znode}></zs-history-tab>`);
  return page;
}
