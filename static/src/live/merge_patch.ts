type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
export type JsonObject = { [key: string]: Json };

/** Applies a JSON merge patch (RFC 7396) without mutating `value`. Unchanged parts keep their identity. */
export function applyPatch(value: JsonObject, patch: JsonObject): JsonObject {
  // The object has no prototype, because a znode can have the name `__proto__`.
  const result: JsonObject = Object.assign(Object.create(null), value);
  for (const [key, change] of Object.entries(patch)) {
    if (change === null) delete result[key];
    else if (isObject(change)) {
      const previous = Object.hasOwn(value, key) ? value[key] : undefined;
      result[key] = applyPatch(isObject(previous) ? previous : {}, change);
    } else result[key] = change;
  }
  return result;
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
