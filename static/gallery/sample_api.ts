// Sample API responses: subtree counts, ACLs, and jobs in every state.
import { FakeApi, finishedJob, operatorHandler, type RequestHandler } from "./fake_api";
import { INVITE_URL } from "./invite_url";

const ACL = [
  { scheme: "world", id: "anyone", perms: "r" },
  { scheme: "digest", id: "bob:•••", perms: "rw" },
  { scheme: "auth", id: "", perms: "cdrwa" },
];

/** Builds a job, which is a long operation on a subtree. By default, it has finished successfully. */
const job = (id: string, kind: string, path: string, overrides: object) => ({
  id,
  kind: `subtree.${kind}`,
  path,
  user: "ann",
  state: "done",
  done: 0,
  total: null,
  message: "",
  problem: null,
  parameters: {},
  report: null,
  canceling: false,
  ...overrides,
});

export const JOBS = [
  job("w0", "delete", "/tasks", {
    state: "running",
    done: 41_200,
    total: 100_001,
    message: "Deleted 41,200 of 100,001 znodes.",
  }),
  job("w1", "copy", "/config", { state: "running", message: "Checked 1,200 znodes." }),
  job("w2", "delete", "/assign", {
    state: "canceled",
    done: 412,
    total: 500,
    message: "Deleted 412 of 500 znodes before the job was canceled.",
  }),
  job("w3", "move", "/service_registry", {
    state: "unknown",
    done: 500,
    total: 1200,
    message:
      "Copied 500 of 1,200 znodes to /registry; deleted 0 at /service_registry. The outcome for 500 more is" +
      " unknown.",
    problem: {
      code: "unknown",
      message: "The response to a batch was lost.",
      hint: "Check the current state before you retry.",
    },
  }),
  // This path contains HTML, to show that names are escaped.
  job("w4", "acl", "/hostile/<img src=x onerror=alert(1)>", {
    state: "failed",
    done: 3,
    total: 11,
    message: "Changed the ACL of 3 of 11 znodes.",
    problem: {
      code: "acl-denied",
      message: "The ACL of /hostile/x does not grant Zooscope the 'admin' permission.",
      hint:
        "Use a client that has this permission, or configure credentials for Zooscope (see " +
        "'zooscope docs clusters').",
    },
  }),
  // A dry run, whose report lists what would change. A report's paths are relative, so "" is the subtree's root.
  job("w5", "import", "/config", {
    done: 431,
    total: 431,
    message: "Overwrites 2 znodes, creates 3 and skips 1 in /config, and 1 needs a choice. Nothing was changed.",
    parameters: { dry_run: true },
    report: {
      counts: { create: 3, overwrite: 2, same: 424, skip: 1, conflict: 1 },
      truncated: false,
      differences: [
        { path: "", status: "overwrite", differs: ["acl"] },
        { path: "blob", status: "overwrite", differs: ["data", "acl"] },
        { path: "long", status: "conflict", differs: ["kind"] },
        { path: "new", status: "create" },
        { path: "new/<script>alert(1)</script>", status: "create" },
        { path: `new/${"very-long-".repeat(30)}`, status: "create" },
        { path: "rollout", status: "skip", differs: [] },
      ],
    },
  }),
  job("w7", "copy", "/config", {
    done: 3,
    total: 3,
    message: "Copied 3 of 3 znodes to /there.",
    parameters: { to: "/there" },
    report: {
      counts: { create: 3, overwrite: 0, same: 0, skip: 0, conflict: 0 },
      truncated: false,
      differences: [
        { path: "", status: "create" },
        { path: "blob", status: "create" },
        { path: "long", status: "create" },
      ],
    },
  }),
  job("w6", "diff", "/config", {
    done: 500,
    total: 500,
    message: "12 znodes differ, 1 is only on the left, 2 are only on the right, 485 are identical.",
    parameters: { left: "/config", right: "/deep" },
    report: {
      counts: { same: 485, "only-left": 1, "only-right": 2, differs: 12 },
      truncated: true,
      differences: [
        { path: "blob", status: "differs", differs: ["data"] },
        { path: "long", status: "only-left" },
        { path: "level-0", status: "only-right" },
        { path: "rollout", status: "differs", differs: ["kind", "acl"] },
      ],
    },
  }),
];

/** A handler returns a body (for status 200), `[status, body]`, or undefined to leave the request to the next one. */
const handlers: RequestHandler[] = [
  operatorHandler,
  ({ pathname, method }) => (pathname === "/api/jobs" && method === "GET" ? { jobs: JOBS } : undefined),
  (request) => (request.pathname === "/api/jobs/delete" ? finishedJob(request, { delete: 431 }) : undefined),
  ({ pathname }) => (pathname === "/api/invite" ? { url: INVITE_URL } : undefined),
  ({ pathname, path }) => (pathname === "/api/acl" ? { acl: ACL, aversion: 3, path } : undefined),
  ({ pathname }) =>
    pathname === "/api/subtree"
      ? {
          exists: true,
          znodes: 431,
          bytes: 68_412,
          ephemerals: 8,
          unreadable: 1,
          sessions: { "0x100000000000003": 5, "0x200003a7c5e0004": 3 },
        }
      : undefined,
];

/** If `refusalCode` is set, every write fails with that problem code. */
export function createSampleApi(refusalCode: string | null): FakeApi {
  const api = new FakeApi();
  const error = {
    code: refusalCode,
    message: "The ACL of /config does not grant Zooscope the 'create' permission.",
    hint:
      "Use a client that has this permission, or configure credentials for Zooscope (see " +
      "'zooscope docs clusters').",
  };
  if (refusalCode)
    // The code "unknown" means that the outcome of the write is unknown, which the backend reports as a timeout (504).
    api.handlers.push(({ method }) =>
      method === "GET" ? undefined : [refusalCode === "unknown" ? 504 : 409, { problem: error }],
    );
  api.handlers.push(...handlers);
  return api;
}
