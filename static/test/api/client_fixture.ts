import { ApiClient } from "../../src/api/client";

interface SentRequest {
  url: string;
  method: string | undefined;
  headers: Record<string, string>;
  body: unknown;
}

/** Creates a client whose requests are recorded in `sentRequests` and answered by `respond`. */
export function createClient(respond: (url: string) => Promise<Response>) {
  const sentRequests: SentRequest[] = [];
  const fetcher = ((url: string, init?: RequestInit) => {
    sentRequests.push({
      url,
      method: init?.method,
      headers: init?.headers as Record<string, string>,
      body: init?.body,
    });
    return respond(url);
  }) as typeof fetch;
  // The client calls its first argument whenever an action starts or ends.
  let busyChangeCount = 0;
  const client = new ApiClient(() => busyChangeCount++, fetcher);
  return { client, sentRequests, getBusyChangeCount: () => busyChangeCount };
}

export const jsonResponse = (status: number, body: unknown) =>
  Promise.resolve(new Response(JSON.stringify(body), { status }));
