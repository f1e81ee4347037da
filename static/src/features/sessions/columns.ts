import { html } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatCount, formatDecimal } from "../../format/numbers";
import type { Session, Status } from "../../live/protocol";
import type { SessionOrder } from "../../live/topics";
import {
  type CellContext,
  ephemeralCountCell,
  expiryCell,
  nameCell,
  NO_VALUE,
  rolesCell,
  serverCell,
  timeoutCell,
} from "./cells";
import { formatAge } from "./labels";

export interface SessionColumn {
  label: string;
  /** Returns the cell's content: text or a template. */
  render: (cell: CellContext) => unknown;
  /** Makes the column sortable. The backend does the sorting. `label` appears in the "Sort by" menu on phones. */
  sort?: { order: SessionOrder; label: string };
  /** Numeric columns are right-aligned, and their initial sort order is descending. */
  isNumeric?: boolean;
  /** Secondary columns are hidden when the table is narrow. */
  isSecondary?: boolean;
  /** Whether the value comes from running servers. The column is omitted when data files are viewed offline. */
  needsServers?: boolean;
  /** Hides the column unless this is true for at least one session on the page. */
  hasValue?: (session: Session) => boolean;
  /** A CSS class for cells that have their own layout. */
  className?: string;
  /** On phones, each row is a card in which the label precedes the value. This omits the label. */
  hidesLabelInCard?: boolean;
}

/** The columns of the sessions table, from left to right. The first one is the row header. */
const SESSION_COLUMNS: readonly SessionColumn[] = [
  {
    label: "Session",
    render: nameCell,
    sort: { order: "name", label: "name" },
    className: "sessions-identity",
  },
  {
    label: "Expires in",
    needsServers: true,
    render: expiryCell,
    sort: { order: "expires", label: "expiry time" },
    className: "sessions-expires",
    hidesLabelInCard: true,
  },
  {
    label: "Server",
    needsServers: true,
    render: serverCell,
    sort: { order: "server", label: "server" },
  },
  {
    label: "Client",
    needsServers: true,
    render: ({ session }) => html`<span class="mono">${escapeInvisible(session.client || NO_VALUE)}</span>`,
    sort: { order: "client", label: "client" },
    isSecondary: true,
  },
  {
    label: "Timeout",
    needsServers: true,
    render: timeoutCell,
    sort: { order: "timeout", label: "timeout" },
  },
  {
    label: "Last seen",
    needsServers: true,
    render: ({ session, view }) =>
      session.last_seen_at === undefined ? NO_VALUE : formatAge(session.last_seen_at, view.now),
    isSecondary: true,
  },
  {
    label: "Requests/s",
    render: ({ session: { requests }, ended }) => {
      if (ended || requests === undefined) return NO_VALUE;
      return requests === 0 ? 0 : formatDecimal(requests);
    },
    sort: { order: "requests", label: "requests" },
    isNumeric: true,
    hasValue: (session) => session.requests !== undefined,
  },
  {
    label: "Watches",
    render: ({ session: { watches }, ended }) => (ended || watches === undefined ? NO_VALUE : formatCount(watches)),
    sort: { order: "watches", label: "watches" },
    isNumeric: true,
    hasValue: (session) => session.watches !== undefined,
  },
  {
    label: "Ephemerals",
    render: ephemeralCountCell,
    sort: { order: "ephemeral_count", label: "ephemerals" },
    isNumeric: true,
  },
  {
    label: "Roles",
    render: rolesCell,
    className: "sessions-roles",
    hidesLabelInCard: true,
  },
];

export function getSessionColumns(status: Status | null): SessionColumn[] {
  const isViewingDataFiles = Boolean(status?.data_directory);
  return SESSION_COLUMNS.filter((column) => !isViewingDataFiles || !column.needsServers);
}
