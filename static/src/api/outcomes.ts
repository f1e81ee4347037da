// Reports the outcome of an action, such as a write. The outcome is unknown if ZooKeeper's reply was lost. The server
// then checks whether the action was applied and records its verdict in the audit log, which this module polls.
import type { ApiClient, Outcome } from "./client";
import type { ToastQueue } from "../ui/toasts";

/** The first delays are short, because most outcomes are determined within seconds. */
const POLL_DELAYS_MS = [1_000, 2_000, 4_000, 8_000, 15_000];

export const POLL_TIMEOUT_MS = 300_000;

export interface Verdict {
  verdict: "applied" | "not-applied" | "undetermined";
  /** The evidence for the verdict. */
  message: string;
}

/** Polls an audit entry until it has a verdict. Returns null on timeout. */
export async function pollVerdict(client: ApiClient, auditId: number): Promise<Verdict | null> {
  const startedAtMs = Date.now();
  for (let attempt = 0; Date.now() - startedAtMs < POLL_TIMEOUT_MS; attempt += 1) {
    await new Promise((resolve) => setTimeout(resolve, POLL_DELAYS_MS[Math.min(attempt, POLL_DELAYS_MS.length - 1)]));
    const { ok, value } = await client.request("GET", "/api/actions/{audit_id}", { params: { audit_id: auditId } });
    if (!ok) continue;
    const { verdict, verdict_message: message } = value;
    if (verdict !== "applied" && verdict !== "not-applied" && verdict !== "undetermined") continue;
    return { verdict, message: typeof message === "string" ? message : "" };
  }
  return null;
}

const VERDICT_TOASTS = {
  applied: { tone: "done", title: "succeeded." },
  "not-applied": { tone: "problem", title: "failed." },
  undetermined: { tone: "unknown", title: "outcome still unknown." },
} as const;

/**
 * Error codes that mean that no write can succeed at the moment. The top bar shows this state. The bridge is the
 * Zooscope process that talks to ZooKeeper.
 */
export const UNAVAILABLE_CODES: ReadonlySet<string> = new Set([
  "bridge-unavailable",
  "not-live",
  "no-quorum",
  "read-only",
]);

/**
 * Shows a toast if an action failed or its outcome is unknown. It first dismisses earlier toasts about the same
 * action, so call it after a success too. The toast for an unknown outcome is updated once the server has a verdict.
 */
export async function reportOutcome(
  client: ApiClient,
  toasts: ToastQueue,
  actionLabel: string,
  { ok, problem, auditId }: Outcome,
): Promise<Verdict | null> {
  toasts.dismissFor(actionLabel);
  if (ok) return null;
  const { code = "failed", message: text = "", hint = "" } = problem ?? {};
  const message = `${text} ${hint}`.trim();
  if (code !== "unknown") {
    toasts.add("problem", `${actionLabel}: failed.`, message, {
      action: actionLabel,
      // A transient toast is dismissed automatically when the outage ends.
      transient: UNAVAILABLE_CODES.has(code),
    });
    return null;
  }
  const toast = toasts.add("unknown", `${actionLabel}: outcome unknown.`, message, { action: actionLabel });
  if (auditId === null) return null;
  const verdict = await pollVerdict(client, auditId);
  if (verdict) {
    const { tone, title } = VERDICT_TOASTS[verdict.verdict];
    toasts.replace(toast, tone, `${actionLabel}: ${title}`, verdict.message, { action: actionLabel });
  }
  return verdict;
}
