// Named actions, such as "node.kill", and their endpoints. The types of their request bodies are generated from the
// OpenAPI document.
import type { ApiPath, BodyOf } from "./types";

const ACTION_PATHS = {
  "node.add": "/api/nodes",
  "node.pause": "/api/nodes/{id}/{action}",
  "node.resume": "/api/nodes/{id}/{action}",
  "node.start": "/api/nodes/{id}/{action}",
  "node.stop": "/api/nodes/{id}/{action}",
  "node.kill": "/api/nodes/{id}/{action}",
  "node.dismiss": "/api/nodes/{id}/{action}",
  "server.add": "/api/servers",
  "server.start": "/api/servers/{id}/{action}",
  "server.pause": "/api/servers/{id}/{action}",
  "server.resume": "/api/servers/{id}/{action}",
  "server.stop": "/api/servers/{id}/{action}",
  "server.kill": "/api/servers/{id}/{action}",
  "server.wipe": "/api/servers/{id}/{action}",
  "server.remove": "/api/servers/{id}/{action}",
  "link.cut": "/api/links/{action}",
  "link.slow": "/api/links/{action}",
  "link.heal": "/api/links/{action}",
  "lab.heal": "/api/lab/heal",
  "ensemble.accept": "/api/ensemble/accept",
  "ensemble.restart": "/api/ensemble/restart",
  "scenario.run": "/api/scenarios/{name}/run",
  "scenario.cancel": "/api/scenarios/{name}/cancel",
  "scenario.reset": "/api/scenarios/{name}/reset",
  "workload.start": "/api/workload",
  "workload.stop": "/api/workload/stop",
  "workload.clear": "/api/workload/clear",
} as const satisfies Record<string, ApiPath<"POST">>;

/** The name of an action. It is not an HTTP method: all actions use POST. */
export type ActionMethod = keyof typeof ACTION_PATHS;

export type ActionBody<Method extends ActionMethod = ActionMethod> = BodyOf<(typeof ACTION_PATHS)[Method]>;

type StripClassroomPrefix<Path> = Path extends `/api/classroom/${infer Action}` ? Action : never;

/** A path under /api/classroom/, such as "question/close". */
export type ClassroomAction = StripClassroomPrefix<ApiPath<"POST">>;

export type ClassroomBody<Action extends ClassroomAction = ClassroomAction> = BodyOf<`/api/classroom/${Action}`>;

/** `actionUrl("node.kill", "node-3")` is '/api/nodes/node-3/kill'. */
export function actionUrl(method: ActionMethod, id: string): string {
  const [, verb = ""] = method.split(".");
  return ACTION_PATHS[method].replace("{action}", verb).replace(/\{(id|name)\}/, encodeURIComponent(id));
}
