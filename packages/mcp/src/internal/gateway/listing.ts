/**
 * The list of tools that the gateway offers: the given tools, and `fanout`. Pure.
 */
import type { Tool as Listed, ToolAnnotations } from "@modelcontextprotocol/server"
import { Contract, Tool } from "@toolscope/core"
import { isPortable } from "../jsonSchema.ts"
import { hostName } from "../names.ts"
import { originOf, remember } from "../origins.ts"
import { type Form, type Json, planSchema } from "./planSchema.ts"

export const fanout = "fanout"

export const instructions = [
  "This server offers the tools of several servers, and the tool fanout, which runs several calls in parallel.",
  "Use fanout for calls that do not need each other's results. It decides when enough calls have succeeded, stops the rest, and reports how each call ended.",
  "If the outcome of a call is unknown, the call may have acted: check before you repeat it."
].join(" ")

/** The hints for the host follow from the contract, not from what a server claims about its tools. */
const annotationsOf = ({ contract }: Tool.Any): ToolAnnotations => ({
  readOnlyHint: contract.effect === "none",
  ...(contract.effect === "none"
    ? {}
    : { destructiveHint: contract.effect !== "additive", idempotentHint: contract.repeat === "natural" }),
  ...(contract.openWorld === undefined ? {} : { openWorldHint: contract.openWorld })
})

type ObjectSchema = Json & { readonly type: "object" }

/** Hosts expect the schema of an object. We still check parameters with any other schema, but do not show it. */
const inputOf = (tool: Tool.Any): ObjectSchema => {
  const schema = (originOf(tool)?.inputSchema ?? Tool.parametersJsonSchema(tool)) as Json | undefined
  return schema?.type === "object" ? (schema as ObjectSchema) : { type: "object" }
}

/** Does the tool promise structured content? Before 2026-07-28 that had to be an object. */
export const hasStructure = (tool: Tool.Any): boolean => {
  const { outputSchema } = originOf(tool) ?? {}
  return outputSchema !== undefined && (outputSchema as Json).type === "object" && isPortable(outputSchema)
}

const listed = (tool: Tool.Any): Listed => {
  const { more, outputSchema, title } = originOf(tool) ?? {}
  return {
    name: tool.name,
    ...(title === undefined ? {} : { title }),
    description: tool.description,
    inputSchema: inputOf(tool),
    ...(hasStructure(tool) ? { outputSchema: outputSchema as ObjectSchema } : {}),
    ...more,
    annotations: annotationsOf(tool)
  }
}

/** A plan may do whatever one of its tools may do. */
const annotationsOfAll = (tools: ReadonlyArray<Tool.Any>): ToolAnnotations => {
  const acting = tools.filter(({ contract }) => contract.effect !== "none")
  return {
    title: "Run tools in parallel",
    readOnlyHint: acting.length === 0,
    ...(acting.length === 0
      ? {}
      : { destructiveHint: acting.some(({ contract }) => contract.effect !== "additive"), idempotentHint: false }),
    openWorldHint: tools.some(({ contract }) => contract.openWorld !== false)
  }
}

const describe = (
  tools: ReadonlyArray<Tool.Any>,
  instructions: Instructions,
  starting: ReadonlyArray<string>
): string => {
  const names = (some: ReadonlyArray<Tool.Any>) => some.map(({ name }) => name).join(", ") || "none"
  const reading = tools.filter(({ contract }) => contract.effect === "none")
  const beside = tools.filter(({ contract }) => Contract.canUndo(contract))
  const example = {
    plan: {
      all: [
        { id: "a", call: tools[0]?.name ?? "TOOL", params: {} },
        {
          id: "b",
          quorum: 1,
          of: ["c", "d"].map((id, i) => ({ id, call: (tools[i + 1] ?? tools[0])?.name ?? "TOOL", params: {} }))
        }
      ]
    }
  }
  return [
    "Runs a plan: several calls of the other tools, in parallel. Reports how each call ended. The value has the shape of the plan, with the ids as keys.",
    "A NODE is one of:",
    '{"call": TOOL, "params": {…}, "timeout"?: DURATION, "retry"?: number of further attempts}',
    '{"all": [CHILD…]}: every child must succeed, except optional ones: {"id", "advisory": NODE, "grace"?: DURATION}',
    '{"quorum": N, "of": [CHILD…], "agree"?: true}: N children must succeed (with equal values); the rest is stopped',
    '{"firstSuccess": [CHILD…], "stagger"?: DURATION}: the first child that succeeds; the rest is stopped. "stagger": "infinity" tries one after the other',
    '{"settled": NODE}: never fails · {"atomic": NODE}: undone if it fails · {"deadline": DURATION, "of": NODE}',
    'A CHILD is a NODE with an "id" that is unique among its siblings.',
    `Example: ${JSON.stringify(example)}`,
    reading.length === tools.length
      ? "All tools only read."
      : `Tools that only read: ${names(reading)}. All others act, so they are never repeated, and never run beside other children of a firstSuccess unless their effects can be undone${beside.length > reading.length ? ` (${names(beside.filter((tool) => !reading.includes(tool)))})` : ""}.`,
    "An invalid plan is refused before anything starts, with a list of all faults.",
    ...Object.entries(instructions).map(
      ([server, said]) => `Server ${JSON.stringify(server)} says about its tools: ${JSON.stringify(said)}`
    ),
    ...starting.map(
      (server) =>
        `Server ${JSON.stringify(server)} is still starting, or waits until the user has logged in. Its tools come later.`
    )
  ].join("\n")
}

/** The tools under names that every host accepts. */
export const hosted = (tools: ReadonlyArray<Tool.Any>): ReadonlyArray<Tool.Any> =>
  tools.map((tool) => {
    const name = hostName(tool.name)
    if (name === tool.name) return tool
    const renamed = Object.assign(Object.create(Object.getPrototypeOf(tool) as object) as Tool.Any, tool, { name })
    const origin = originOf(tool)
    if (origin !== undefined) remember(renamed, origin)
    return renamed
  })

/** The words of servers about all their tools, by server. */
type Instructions = { readonly [server: string]: string }

/**
 * All tools that the gateway offers. `starting`: servers whose tools come later. The instructions of the servers are in the description of `fanout`, because
 * the gateway greets the host before it starts the servers.
 */
export const listing = (
  tools: ReadonlyArray<Tool.Any>,
  form: Form,
  instructions: Instructions = {},
  starting: ReadonlyArray<string> = []
): ReadonlyArray<Listed> => [
  ...tools.map(listed),
  {
    name: fanout,
    title: "Run tools in parallel",
    description: describe(tools, instructions, starting),
    inputSchema: planSchema(tools, form) as Listed["inputSchema"],
    annotations: annotationsOfAll(tools)
  }
]
