import type { Outcome } from "./client";
import type { ToastQueue } from "../ui/toasts";

/** Error codes that mean that no write can succeed at the moment. The top bar shows this state. */
export const UNAVAILABLE_CODES: ReadonlySet<string> = new Set([
  "bridge-unavailable",
  "not-live",
  "no-quorum",
  "read-only",
]);

/**
 * Shows a toast if an action failed or its outcome is unknown. It first dismisses earlier toasts about the same
 * action, so call it after a success too.
 */
export function reportOutcome(toasts: ToastQueue, actionLabel: string, { ok, error }: Outcome): void {
  toasts.dismissFor(actionLabel);
  if (ok) return;
  const { code = "failed", message: text = "", hint = "" } = error ?? {};
  const message = `${text} ${hint}`.trim();
  if (code === "unknown") {
    toasts.add("unknown", `${actionLabel}: outcome unknown.`, message, { action: actionLabel });
    return;
  }
  toasts.add("problem", `${actionLabel}: failed.`, message, {
    action: actionLabel,
    // A transient toast is dismissed automatically when the outage ends.
    transient: UNAVAILABLE_CODES.has(code),
  });
}
