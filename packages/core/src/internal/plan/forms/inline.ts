/**
 * A schema of plans without references, because some MCP hosts drop `$defs`, and some cannot read recursive schemas. It names the tools, and allows only
 * what their contracts allow, but leaves their parameters to their own schemas. Nodes below the first list are described by their keys.
 */
import * as Contract from "../../../Contract.ts"
import type * as Tool from "../../../Tool.ts"

type Json = { readonly [key: string]: unknown }

/** Milliseconds, or text such as "2 seconds". */
const duration = (): Json => ({ anyOf: [{ type: "string" }, { type: "number" }] })

const id: Json = { type: "string" }
const positive: Json = { type: "integer", minimum: 1 }

/** Stays open, so that a host that validates arguments passes on the settings that we accept but do not offer. */
const top = (plan: Json): Json => ({
  type: "object",
  properties: { plan, concurrency: { ...positive, description: "How many calls may run at the same time. Default 8" } },
  required: ["plan"]
})

/** An object with these keys and no others. */
const closed = (withId: boolean, properties: Json, required: ReadonlyArray<string>): Json => ({
  type: "object",
  properties: withId ? { id, ...properties } : properties,
  required: withId ? ["id", ...required] : required,
  additionalProperties: false
})

/** Calls of these tools. Only tools that may be repeated take `retry`. */
const calls = (withId: boolean, tools: ReadonlyArray<Tool.Any>): ReadonlyArray<Json> =>
  [true, false].flatMap((retries) => {
    const names = tools.filter(({ contract }) => Contract.canRetry(contract) === retries).map(({ name }) => name)
    const keys = {
      call: { type: "string", enum: names },
      params: { type: "object", description: "The parameters, as the schema of this tool wants them" },
      timeout: duration(),
      ...(retries ? { retry: { type: "integer", minimum: 0 } } : {})
    }
    return names.length === 0 ? [] : [closed(withId, keys, ["call"])]
  })

/** `list`: the children of a group. With `undoable`, only tools that read or can be undone. */
const groupNodes = (list: (undoable: boolean) => Json): ReadonlyArray<Json> => {
  const agree = { type: "boolean" }
  const keep = { type: "string", enum: ["keep"] }
  const undo = { type: "string", enum: ["undo"] }
  const keeping = { quorum: positive, of: list(false), agree, surplus: keep }
  const undoing = { quorum: positive, of: list(true), agree, surplus: undo }
  const overlapping = { firstSuccess: list(true), stagger: duration() }
  const oneByOne = { firstSuccess: list(false), stagger: { type: "string", enum: ["infinity"] } }
  const node = { type: "object", description: "A node in the same form as plan" }
  const children = {
    type: "array",
    items: { type: "object" },
    description: "Children in the same form as those of all"
  }
  return [
    closed(false, { all: list(false) }, ["all"]),
    closed(false, keeping, ["quorum", "of"]),
    closed(false, undoing, ["quorum", "of", "surplus"]),
    closed(false, overlapping, ["firstSuccess"]),
    closed(false, oneByOne, ["firstSuccess", "stagger"]),
    closed(false, { settled: { anyOf: [node, children] } }, ["settled"]),
    closed(false, { atomic: node }, ["atomic"]),
    closed(false, { deadline: duration(), of: node }, ["deadline", "of"])
  ]
}

const nodes: Json = { type: "array", items: { type: "object" } }

/** A group inside another group, described only by its keys. */
const nestedGroup: Json = {
  type: "object",
  description: "A group in the same form as plan, with an id",
  properties: {
    id,
    ...Object.fromEntries(["all", "firstSuccess"].map((key) => [key, nodes])),
    ...Object.fromEntries(["of", "settled"].map((key) => [key, { anyOf: [nodes, { type: "object" }] }])),
    ...Object.fromEntries(["advisory", "atomic"].map((key) => [key, { type: "object" }])),
    ...Object.fromEntries(["stagger", "grace", "deadline"].map((key) => [key, duration()])),
    quorum: positive,
    agree: { type: "boolean" },
    surplus: { type: "string", enum: ["keep", "undo"] }
  },
  required: ["id"],
  additionalProperties: false
}

export const inlineSchema = (tools: ReadonlyArray<Tool.Any>): Json => {
  const list = (undoable: boolean): Json => {
    const allowed = tools.filter(({ contract }) => !undoable || Contract.canUndo(contract))
    return { type: "array", items: { anyOf: [...calls(true, allowed), nestedGroup] } }
  }
  return top({ anyOf: [...calls(false, tools), ...groupNodes(list)] })
}
