/**
 * `{ settled: [a, b] }` is short for `{ all: [{ settled: a }, { settled: b }] }`: each child runs to its end. We write it out before a document is read, so
 * that logs, reports and policies know only the long form. Nothing here recurses.
 */
import { isRecord } from "../data/json/json.ts"
import { keyBelow } from "./node.ts"

type Json = { readonly [key: string]: unknown }

const keysBelow = [...new Set(Object.values(keyBelow))].filter((key) => key !== undefined)

const isList = (node: unknown): node is Json & { readonly settled: ReadonlyArray<unknown> } =>
  isRecord(node) && Array.isArray(node["settled"]) && !("all" in node)

/** A child that cannot fail its siblings needs no wrapper. */
const needsWrapper = (child: unknown): child is Json => isRecord(child) && !("settled" in child || "advisory" in child)

const wrapped = (child: unknown): unknown => {
  if (!needsWrapper(child)) return child
  const { id, ...settled } = child
  return { id, settled }
}

const hasList = (plan: unknown): boolean => {
  const pending = [plan]
  while (pending.length > 0) {
    const node = pending.pop()
    if (isList(node)) return true
    if (Array.isArray(node)) for (const child of node) pending.push(child)
    else if (isRecord(node)) for (const key of keysBelow) if (key in node) pending.push(node[key])
  }
  return false
}

/** Returns the document itself if it has no list under `settled`. */
export const expandLists = (document: unknown): unknown => {
  if (!isRecord(document) || !hasList(document["plan"])) return document
  const copy = { ...document }
  const pending: Array<readonly [parent: Record<string, unknown>, key: string]> = [[copy, "plan"]]
  for (const [parent, key] of pending) {
    const written = parent[key]
    if (typeof written !== "object" || written === null) continue
    const made = copyOf(written)
    parent[key] = made
    for (const below of Array.isArray(made) ? Object.keys(made) : keysBelow) pending.push([made, below])
  }
  return copy
}

const copyOf = (written: object): Record<string, unknown> => {
  if (Array.isArray(written)) return [...written] as never
  if (!isList(written)) return { ...written }
  const { settled, ...rest } = written
  return { ...rest, all: settled.map(wrapped) }
}

/** Turns a pointer into the long form into one into the document as it was written. */
export const writtenPointer = (document: unknown, pointer: string): string => {
  const tokens = pointer.split("/")
  const written = [""]
  let node = document
  for (let i = 1; i < tokens.length; i++) {
    const token = tokens[i]!
    if (token === "params") return [...written, ...tokens.slice(i)].join("/")
    if (token !== "all" || !isList(node)) {
      written.push(token)
      node = (Object(node) as Json)[token]
      continue
    }
    const index = tokens[++i]
    if (index === undefined) return [...written, "settled"].join("/")
    written.push("settled", index)
    node = node.settled[Number(index)]
    if (needsWrapper(node) && tokens[i + 1] === "settled") i++
  }
  return written.join("/")
}
