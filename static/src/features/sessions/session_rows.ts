import type { EndedSession, Session, Sessions } from "../../live/protocol";

export interface SessionRow {
  session: Session;
  /** How the session ended, or null while it is open. The row remains for a few seconds after the end. */
  ended: EndedSession | null;
}

/**
 * Returns the rows of the table. A session that has just ended keeps its row, so that the user can see why it ended.
 */
export function buildSessionRows(sessions: Sessions, previousRows: readonly SessionRow[]): SessionRow[] {
  const rows: SessionRow[] = sessions.order.flatMap((id) => {
    const session = sessions.sessions[id];
    return session ? [{ session, ended: null }] : [];
  });
  // Put each session that has just ended back at its previous position.
  previousRows.forEach(({ session }, index) => {
    const ended = sessions.ended?.[session.id];
    if (ended && !sessions.sessions[session.id]) rows.splice(index, 0, { session, ended });
  });
  return rows;
}
