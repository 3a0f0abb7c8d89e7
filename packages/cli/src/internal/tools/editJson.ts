/**
 * Changes the text of a JSON file so that it has another value, and leaves everything else as a person has written it: comments, order and spaces.
 *
 * `jsonc-parser` could also add keys, but would move the comment behind the last key to the new one.
 */
import { isObject } from "effect/Predicate"
import type { JSONPath } from "jsonc-parser"
import { isDeepStrictEqual } from "node:util"

type Json = { readonly [key: string]: unknown }

const comments = /\/\/.*|\/\*[\s\S]*?\*\//g

/** `before`: the value of the text. */
export const edited = async (text: string, before: Json, after: Json): Promise<string> => {
  const { default: jsonc } = await import("jsonc-parser")
  const [, indent = "  "] = /^[^{]*\{\r?\n([ \t]+)["/]/.exec(text) ?? []
  const eol = text.includes("\r\n") ? "\r\n" : "\n"
  const formattingOptions = { insertSpaces: !indent.includes("\t"), tabSize: indent.length, eol }

  const change = (now: string, path: JSONPath, from: unknown, to: unknown): string => {
    if (isDeepStrictEqual(from, to)) return now
    if (!isObject(from) || !isObject(to)) {
      return jsonc.applyEdits(now, jsonc.modify(now, path, to, { formattingOptions }))
    }
    const known = Object.keys(from).reduce(
      (text, key) => change(text, [...path, key], from[key], Object.hasOwn(to, key) ? to[key] : undefined),
      now
    )
    return add(
      known,
      path,
      Object.entries(to).filter(([key]) => !Object.hasOwn(from, key))
    )
  }
  /** Adds keys at the end of an object, behind its last comment. */
  const add = (now: string, path: JSONPath, entries: ReadonlyArray<readonly [string, unknown]>): string => {
    if (entries.length === 0) return now
    const { children = [], length, offset } = jsonc.findNodeAtLocation(jsonc.parseTree(now)!, path)!
    const last = children.at(-1)
    const end = last === undefined ? offset + 1 : last.offset + last.length
    const rest = now.slice(end, offset + length - 1)
    const comma = last === undefined || rest.replace(comments, "").includes(",") ? "" : ","
    const start = now.slice(0, end) + comma + rest.trimEnd()
    const added = entries.map(([key, value]) => `${eol}${JSON.stringify(key)}: ${JSON.stringify(value)}`).join()
    const whole = start + added + now.slice(end + rest.trimEnd().length)
    // an object on one line gets several
    const from = now.slice(offset, offset + length).includes("\n") ? start.length : offset
    const range = { offset: from, length: start.length + added.length + 1 - from }
    return jsonc.applyEdits(whole, jsonc.format(whole, range, formattingOptions))
  }
  return change(text, [], before, after)
}
