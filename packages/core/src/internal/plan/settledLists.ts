/**
 * `{ settled: [a, b] }` is short for `{ all: [{ settled: a }, { settled: b }] }`: each child runs to its end. We
 * expand it before a document is read, so that logs, reports and policies know only the long form. Nothing here recurses.
 */
import { isRecord } from "../data/json/json.ts"
import { childKeyByPolicy } from "./node.ts"

type Json = { readonly [key: string]: unknown }

const childKeys = [...new Set(Object.values(childKeyByPolicy))].filter((key) => key !== undefined)

const isSettledList = (node: unknown): node is Json & { readonly settled: ReadonlyArray<unknown> } =>
  isRecord(node) && Array.isArray(node["settled"]) && !("all" in node)

/** A child that cannot fail its siblings needs no wrapper. */
const needsWrapper = (child: unknown): child is Json => isRecord(child) && !("settled" in child || "advisory" in child)

const wrapInSettled = (child: unknown): unknown => {
  if (!needsWrapper(child)) return child
  const { id, ...settled } = child
  return { id, settled }
}

const hasSettledList = (plan: unknown): boolean => {
  const pending = [plan]
  while (pending.length > 0) {
    const node = pending.pop()
    if (isSettledList(node)) return true
    if (Array.isArray(node)) for (const child of node) pending.push(child)
    else if (isRecord(node)) for (const key of childKeys) if (key in node) pending.push(node[key])
  }
  return false
}

/** Returns the document itself if it has no list under `settled`. */
export const expandSettledLists = (document: unknown): unknown => {
  if (!isRecord(document) || !hasSettledList(document["plan"])) return document
  const copy = { ...document }
  const pending: Array<readonly [parent: Record<string, unknown>, key: string]> = [[copy, "plan"]]
  for (const [parent, key] of pending) {
    const written = parent[key]
    if (typeof written !== "object" || written === null) continue
    const expanded = expandOneLevel(written)
    parent[key] = expanded
    for (const childKey of Array.isArray(expanded) ? Object.keys(expanded) : childKeys)
      pending.push([expanded, childKey])
  }
  return copy
}

const expandOneLevel = (written: object): Record<string, unknown> => {
  if (Array.isArray(written)) return [...written] as never
  if (!isSettledList(written)) return { ...written }
  const { settled, ...rest } = written
  return { ...rest, all: settled.map(wrapInSettled) }
}

/**
 * Converts a JSON Pointer within the expanded document to the matching pointer within the document as it was written.
 */
export const toWrittenPointer = (document: unknown, pointer: string): string => {
  const tokens = pointer.split("/")
  const writtenTokens = [""]
  let node = document
  for (let i = 1; i < tokens.length; i++) {
    const token = tokens[i]!
    if (token === "params") return [...writtenTokens, ...tokens.slice(i)].join("/")
    if (token !== "all" || !isSettledList(node)) {
      writtenTokens.push(token)
      node = (Object(node) as Json)[token]
      continue
    }
    const index = tokens[++i]
    if (index === undefined) return [...writtenTokens, "settled"].join("/")
    writtenTokens.push("settled", index)
    node = node.settled[Number(index)]
    // Skip the `settled` wrapper that the expansion has added around this child.
    if (needsWrapper(node) && tokens[i + 1] === "settled") i++
  }
  return writtenTokens.join("/")
}
