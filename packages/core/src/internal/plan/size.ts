/**
 * The limits of a plan document. We check them before anything else, because the other checks need time and memory for
 * every node, and a report grows with the square of its plan's depth.
 */
import type { Fault } from "../../PlanError.ts"
import { maxJsonValues, raiseHeapAdvice } from "../data/heapLimits.ts"
import { isRecord } from "../data/json/json.ts"
import { JsonMeter } from "../data/json/jsonMeter.ts"
import { childKeyByPolicy } from "./node.ts"

export const documentLimits = { bytes: 32 * 1024 * 1024, depth: 2_500, calls: 100_000, nodes: 300_000 } as const

const sizeFault = (message: string): Fault => ({ pointer: "", _tag: "BadShape", message })

/**
 * Writes 2500 as "2,500". Avoids `toLocaleString`, whose first call loads the locale data: that would delay every
 * import.
 */
const formatCount = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ",")

export const tooDeepFault = sizeFault(
  `the document is nested too deeply: at most ${formatCount(documentLimits.depth)} levels`
)

export const tooLongFault = sizeFault(
  `the document is too large: at most ${documentLimits.bytes / 1024 / 1024} MiB. Split the plan, or pass large values as files`
)

/** Returns a fault if parsing and running a text would fill the heap. A comment's commas count too. */
export const findValuesFault = (text: string): Fault | undefined => {
  const maxValues = maxJsonValues()
  if (text.length <= maxValues || !new JsonMeter(maxValues).add(new TextEncoder().encode(text)).hasTooManyValues)
    return undefined
  return sizeFault(
    `the document has too many JSON values: at most ${formatCount(maxValues)}. Pass large values as files, or ${raiseHeapAdvice}`
  )
}

/** Whether the text is longer than the limit in UTF-8, which needs one to three bytes for each UTF-16 code unit. */
export const isTooLong = (text: string): boolean =>
  text.length > documentLimits.bytes ||
  (3 * text.length > documentLimits.bytes && new TextEncoder().encode(text).length > documentLimits.bytes)

/** The recursion ends at the limit, also if the value contains itself. */
const isDeeperThan = (levels: number, json: unknown): boolean => {
  if (typeof json !== "object" || json === null || ArrayBuffer.isView(json)) return false
  const children: ReadonlyArray<unknown> = Array.isArray(json) ? json : Object.values(json)
  return levels === 0 || children.some((child) => isDeeperThan(levels - 1, child))
}

const childKeys = [...new Set(Object.values(childKeyByPolicy))].filter((key) => key !== undefined)

/** Returns the limit that a document exceeds, if any. The document may have any other fault. */
export const findSizeFault = (document: unknown): Fault | undefined => {
  if (isDeeperThan(documentLimits.depth, document)) return tooDeepFault
  const tooManyFault = (kind: "calls" | "nodes") =>
    sizeFault(
      `the plan has too many ${kind}: at most ${formatCount(documentLimits[kind])}. Split it, or build it in code`
    )
  const nodes: Array<unknown> = isRecord(document) ? [document["plan"]] : []
  let callCount = 0
  for (const node of nodes) {
    if (!isRecord(node)) continue
    if ("call" in node && ++callCount > documentLimits.calls) return tooManyFault("calls")
    for (const key of childKeys) {
      const childJson = node[key]
      if (childJson === undefined) continue
      const children: ReadonlyArray<unknown> = Array.isArray(childJson) ? childJson : [childJson]
      if (nodes.length + children.length > documentLimits.nodes)
        return tooManyFault(isRecord(children[0]) && "call" in children[0] ? "calls" : "nodes")
      for (const child of children) nodes.push(child)
    }
  }
  return undefined
}
