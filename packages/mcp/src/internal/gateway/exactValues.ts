/**
 * A report holds a long integer as text. The host gets it as the number that the server wrote.
 */
import type { CallToolResult } from "@modelcontextprotocol/server"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { isDeepStrictEqual } from "node:util"
import { writable } from "../transport/wire.ts"

/** Puts the structured content of these answers back, wherever the report has its value. */
export const withExactValues = <A>(report: A, answers: Iterable<CallToolResult>): A => {
  const changed = [...answers].flatMap(({ structuredContent: exact }) => {
    const asText = ExactJson.toJson(exact)
    return asText === exact ? [] : [{ asText, exact: writable(exact) }]
  })
  const restore = (json: unknown): unknown => {
    if (typeof json !== "object" || json === null) return json
    const found = changed.find(({ asText }) => isDeepStrictEqual(asText, json))
    if (found !== undefined) return found.exact
    if (Array.isArray(json)) return json.map(restore)
    return Object.fromEntries(Object.entries(json).map(([key, one]) => [key, restore(one)]))
  }
  return changed.length === 0 ? report : (restore(report) as A)
}
