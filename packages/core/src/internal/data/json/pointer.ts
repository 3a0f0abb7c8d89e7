import * as JsonPointer from "effect/JsonPointer"

/**
 * Decodes one token of a `$ref`. Generators often leave characters such as `ö`, `<` or `%` unescaped, which
 * `JsonPointer.parseUriFragment` would refuse.
 */
export const decodeToken = (token: string): string => {
  try {
    return JsonPointer.unescapeToken(decodeURIComponent(token))
  } catch {
    return JsonPointer.unescapeToken(token)
  }
}

/** The part of a schema to which a local `$ref` points, if there is one. An anchor such as `#node` is no pointer. */
export const resolveLocalRef = (root: unknown, ref: string): unknown =>
  /^#(?:\/|$)/.test(ref)
    ? ref
        .split("/")
        .slice(1)
        .map(decodeToken)
        .reduce<unknown>(
          (node, key) =>
            typeof node === "object" && node !== null && Object.hasOwn(node, key) ? Reflect.get(node, key) : undefined,
          root
        )
    : undefined
