/**
 * The JSON Schema for the parameters of `fanout`: plans over the offered tools, and only what their contracts allow. Pure.
 *
 * There are two forms, because some hosts drop `$defs`, and some cannot read recursive schemas.
 *
 * - `inline`: without references, and without the parameters of the tools, which the host reads in their own schemas. Nodes below the first list are
 *   described in words.
 * - `refs`: the whole recursive format with all parameters, with references into `$defs`.
 *
 * We check plans against the whole format in both cases.
 */
import { Contract, PlanDocument, type Tool } from "@toolscope/core"
import { isPortable } from "../jsonSchema.ts"

export type Form = "inline" | "refs"

/** A JSON Schema, as an object. */
export type Json = { readonly [key: string]: unknown }

export const planSchema = (tools: ReadonlyArray<Tool.Any>, form: Form): Json => {
  const whole = form === "refs" ? withRefs(tools) : undefined
  // one tool with a broken reference in its schema must not break the whole list
  return whole !== undefined && isPortable(whole) ? whole : inline(tools)
}

/** Milliseconds, or text such as "2 seconds". */
const duration = (description?: string): Json => ({
  anyOf: [{ type: "string" }, { type: "number" }],
  ...(description === undefined ? {} : { description })
})

const id: Json = { type: "string" }
const positive: Json = { type: "integer", minimum: 1 }

const top = (plan: Json): Json => ({
  type: "object",
  properties: {
    toolscope: { type: "integer", minimum: 1, maximum: 1, description: "Version of the plan format, optional" },
    plan,
    drain: duration("How long to wait for stopped calls. Default 2 seconds"),
    undo: duration("How long undoing effects may take. Default 5 seconds"),
    concurrency: { ...positive, description: "How many calls may run at the same time. Default 8" },
    budget: {
      type: "object",
      description: "Limits for the plan. Without a limit, use is unlimited",
      properties: {
        calls: { type: "integer", minimum: 0 },
        attempts: { type: "integer", minimum: 0 },
        wallClock: duration(),
        costs: { type: "object", additionalProperties: { type: "number" } }
      },
      additionalProperties: false
    }
  },
  required: ["plan"],
  additionalProperties: false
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
  return [
    closed(false, { all: list(false) }, ["all"]),
    closed(false, keeping, ["quorum", "of"]),
    closed(false, undoing, ["quorum", "of", "surplus"]),
    closed(false, overlapping, ["firstSuccess"]),
    closed(false, oneByOne, ["firstSuccess", "stagger"]),
    closed(false, { settled: node }, ["settled"]),
    closed(false, { atomic: node }, ["atomic"]),
    closed(false, { deadline: duration(), of: node }, ["deadline", "of"])
  ]
}

/** A group inside another group, described only by its keys. */
const nestedGroup: Json = {
  type: "object",
  description: "A group in the same form as plan, with an id",
  properties: {
    id,
    ...Object.fromEntries(
      ["all", "of", "firstSuccess"].map((key) => [key, { type: "array", items: { type: "object" } }])
    ),
    ...Object.fromEntries(["advisory", "settled", "atomic"].map((key) => [key, { type: "object" }])),
    ...Object.fromEntries(["stagger", "grace", "deadline"].map((key) => [key, duration()])),
    quorum: positive,
    agree: { type: "boolean" },
    surplus: { type: "string", enum: ["keep", "undo"] }
  },
  required: ["id"],
  additionalProperties: false
}

const inline = (tools: ReadonlyArray<Tool.Any>): Json => {
  const list = (undoable: boolean): Json => {
    const allowed = tools.filter(({ contract }) => !undoable || Contract.canUndo(contract))
    return { type: "array", items: { anyOf: [...calls(true, allowed), nestedGroup] } }
  }
  return top({ anyOf: [...calls(false, tools), ...groupNodes(list)] })
}

/** The schema of the core, but with an optional version. */
const withRefs = (tools: ReadonlyArray<Tool.Any>): Json => {
  const { $schema: _, ...schema } = PlanDocument.jsonSchemaOf(tools, { author: "model" }) as Json
  return { ...schema, required: ["plan"] }
}
