import type { ErrorInfo } from "../live/protocol";
import type { Me } from "./endpoints";
import { clusterUrl } from "./urls";

/** Converts an invite link for viewers into the link for classroom participants. */
export const participantUrl = (url: string): string => url.replace("/invite/", "/phone/");

/** Fetches the invite link for viewers, which the server returns only to operators. */
export async function fetchInviteUrl(): Promise<{ url: string; problem: ErrorInfo | null }> {
  try {
    const response = await fetch(clusterUrl("/api/me"), {
      credentials: "same-origin",
      headers: { Accept: "application/json" },
    });
    const body = (await response.json()) as Me;
    if (typeof body.invite_url === "string" && /^https?:\/\//.test(body.invite_url))
      return { url: body.invite_url, problem: null };
  } catch {
    return { url: "", problem: { code: "failed", message: "Zooscope did not respond.", hint: "Try again." } };
  }
  return {
    url: "",
    problem: {
      code: "failed",
      message: "The invite link is not available.",
      hint: "Look for it in the terminal where Zooscope was started.",
    },
  };
}
