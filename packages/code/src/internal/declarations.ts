/**
 * Describes code mode to a model: the rules of a program, and the types of its tools.
 */
import { type Contract, Tool } from "@toolscope/core"
import { hidesValueFromModel, formatOnlyModelOutputs } from "@toolscope/core/internal/shared/programs"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import * as Schema from "effect/Schema"
import type { StandardJSONSchemaV1 } from "effect/StandardSchema"
import { commentOf, keyOf, typeOf } from "./typeOf.ts"

const rules = `Runs a TypeScript program that calls your tools. Top-level \`await\` works; \`return\` what you want to read. Use it when calls depend on each other, or when you need only some of their results. There are no imports, files, network, \`Intl\` or \`URL\`, and no variable outlives the program.

A call starts when you make it. It gives its value, or throws an error named Failed (it changed nothing, unless the result lists a change), Denied (by a person), Refused (it did not start) or Unknown (it may have happened: check, and do not repeat it).
\`Promise.all\`, \`Promise.race\`, \`Promise.any\`, \`quorum\` and \`timeout\` stop what they no longer need and wait for it, if it was started between their parentheses: calls, \`.then\` chains and async functions alike. Promises made earlier go on. Stopped code skips \`catch\` and runs \`finally\`.
Stopping undoes nothing, and a stopped call may have acted. Use \`Promise.allSettled\` to let every call finish, and \`atomic\` to undo.
The result lists every call that failed or changed something, and every undo that failed, also if the program throws.

declare function quorum<T>(n: number, calls: Promise<T>[], options?: { atLeast: number }): Promise<T[]> // the first n successes, in the order of their arrival. atLeast are enough once all calls have ended; for a deadline, give each call a timeout
declare function advisory<T>(call: Promise<T>, graceMs?: number): Promise<T | undefined> // undefined if it fails. Inside Promise.all, it is stopped graceMs (250) after the others
declare function atomic<T>(block: () => Promise<T>): Promise<T> // if the block throws or is stopped: stops its calls, undoes its changes, waits for that, and rethrows. In a race of blocks only the winner's changes stay; once a block has returned, only an outer one undoes it. Refuses tools that cannot be undone
declare function timeout<T>(ms: number, call: Promise<T>): Promise<T> // throws a TimeoutError after ms
declare function retry<T>(tries: number, call: () => Promise<T>): Promise<T> // at most that many tries in all. Never repeats a call that may have acted, unless that is safe
declare function mapLimit<T, U>(items: T[], atOnce: number, each: (item: T) => Promise<U>): Promise<U[]> // Promise.all with a limit on concurrency: a failure stops the other items
declare function sleep(ms: number): Promise<void>
declare const console: { log(...values: unknown[]): void }`

const lookup = `declare function describeTools(...namesOrWords: string[]): Promise<string> // the types of the tools that match. Return them from a first program, before you call a tool that you do not know`

const conductOf = (contract: Contract.Contract): string => {
  if (contract.effect === "none") return "Reads."
  const undo = ContractRules.canUndo(contract) ? "Can be undone" : "Cannot be undone"
  return contract.repeat === "natural" ? `${undo}; safe to repeat.` : `${undo}.`
}

/** The JSON Schema of the value that a program gets from a tool. */
const resultSchemaOf = (tool: Tool.Any): unknown => {
  if (Schema.isSchema(tool.success)) return parametersJsonSchemaOf({ ...tool, parameters: tool.success })
  try {
    return (tool.success as unknown as StandardJSONSchemaV1)["~standard"].jsonSchema.output({ target: "draft-2020-12" })
  } catch {
    // not every Standard Schema has a JSON Schema
    return undefined
  }
}

/** Only a model reads declarations, so they describe the values of a model's program. */
const resultOf = (tool: Tool.Any): string => {
  if (hidesValueFromModel(tool)) return "string"
  const type = typeOf(resultSchemaOf(tool))
  // an MCP server without an output schema usually answers with text, which we do not parse
  const isOfServer = tool.toModelOutput !== undefined && formatOnlyModelOutputs.has(tool.toModelOutput)
  return isOfServer && type === "unknown" ? "string | object" : type
}

const sentenceOf = (text: string): string => (/(^|[.!?])\s*$/.test(text) ? text : `${text}.`)

const declarationOf = (tool: Tool.Any): string => {
  const comment = commentOf([sentenceOf(tool.description), conductOf(tool.contract)])
  const params = typeOf(parametersJsonSchemaOf(tool))
  return `  ${comment}${keyOf(tool.name)}(${params === "{}" ? "" : `p: ${params}`}): Promise<${resultOf(tool)}>`
}

/** Returns the lines that fit into `most` characters. */
const fitting = (tools: ReadonlyArray<Tool.Any>, most: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  for (const tool of tools) {
    const line = declarationOf(tool)
    if ((most -= line.length + 1) < 0) break
    lines.push(line)
  }
  return lines
}

const blockOf = (lines: ReadonlyArray<string>): string => ["declare const tools: {", ...lines, "}"].join("\n")

const namesOf = (tools: ReadonlyArray<Tool.Any>): string => tools.map(({ name }) => keyOf(name)).join(", ")

/** Declares every tool if that takes at most `most` characters, and otherwise only names them. */
export const descriptionOf = (tools: ReadonlyArray<Tool.Any>, most: number): string => {
  const lines = fitting(tools, most)
  if (lines.length === tools.length) return `${rules}\n\n${blockOf(lines)}`
  return `${rules}\n${lookup}\n\ndeclare const tools: { [name: string]: (p: object) => Promise<unknown> }\n// The names: ${namesOf(tools)}`
}

/** The most characters of one answer of `describeTools`, apart from its first declaration. */
const maxLookup = 12_000

/** A search runs on the host's thread, and reads every description once for each word. */
const maxWords = 20

const wordsOf = (text: string): ReadonlyArray<string> => text.toLowerCase().match(/[\p{L}\p{N}]{2,}/gu) ?? []

/** The tools that a query names. For its other words, the tools that mention them, best first. */
export const search = (tools: ReadonlyArray<Tool.Any>, query: string): ReadonlyArray<Tool.Any> => {
  const terms = query.slice(0, 2_000).split(/[\s,]+/)
  const named = tools.filter(({ name }) => terms.includes(name))
  const others = terms.filter((term) => !named.some(({ name }) => name === term))
  const words = wordsOf(others.join(" ")).slice(0, maxWords)
  const hits = (text: string): number => words.filter((word) => text.includes(word)).length
  const scoreOf = ({ description, name }: Tool.Any): number =>
    3 * hits(name.toLowerCase()) + hits(description.toLowerCase())
  const scored = tools.map((tool) => ({ tool, score: scoreOf(tool) }))
  const found = scored.filter(({ score }) => score > 0).sort((a, b) => b.score - a.score)
  return [...new Set([...named, ...found.map(({ tool }) => tool)])]
}

/** The answer of `describeTools`. */
export const describe = (tools: ReadonlyArray<Tool.Any>, query: string): string => {
  const [first, ...others] = search(tools, query)
  if (first === undefined) return `// No tool matches. The names: ${namesOf(tools)}`
  const lines = fitting(others, maxLookup)
  const rest = others.slice(lines.length)
  return blockOf([
    declarationOf(first),
    ...lines,
    ...(rest.length === 0 ? [] : [`  // Further matches: ${namesOf(rest)}`])
  ])
}
