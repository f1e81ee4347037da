// The types of requests and their outcomes, derived from the generated `Endpoints`.
import type { ErrorInfo } from "../live/protocol";
import type { Endpoints, ErrorResponse } from "./endpoints";

export type HttpMethod = keyof Endpoints;
export type ApiPath<Method extends HttpMethod> = keyof Endpoints[Method] & string;

type UndefinedIfOptional<Field> = undefined extends Field ? undefined : never;

/** Loosens a generated type for callers: arrays may be read-only, and optional fields may be `undefined`. */
type Input<T> = T extends Blob
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Input<Item>[]
    : T extends object
      ? { [Key in keyof T]: Input<T[Key]> | UndefinedIfOptional<T[Key]> }
      : T;

/** An endpoint's path parameters (`params`), `query` and `body`. */
export type RequestOf<Method extends HttpMethod, Path extends ApiPath<Method>> = Endpoints[Method][Path] extends {
  request: infer T;
}
  ? Input<T>
  : never;

/**
 * The JSON body of a POST endpoint, or `never` if it takes none. `Path extends unknown` makes TypeScript evaluate each
 * member of a union of paths separately.
 */
export type BodyOf<Path extends ApiPath<"POST">> = Path extends unknown
  ? "body" extends keyof RequestOf<"POST", Path>
    ? NonNullable<RequestOf<"POST", Path>["body"]>
    : never
  : never;

export type ResponseOf<Method extends HttpMethod, Path extends ApiPath<Method>> = Endpoints[Method][Path] extends {
  response: infer T;
}
  ? T
  : never;

export type Outcome<Value = unknown> = Success<Value> | Failure;

type Success<Value> = { ok: true; problem: null; value: Value };

export interface Failure {
  ok: false;
  /**
   * The code "unknown" means that the change may or may not have been applied. The API client always sets a problem.
   * A dialog replaces it with null if it presents the failure in its own way, such as a conflict with another client.
   */
  problem: ErrorInfo | null;
  /** The other fields of the error response. */
  value: Omit<ErrorResponse, "problem">;
}
