/**
 * A loader is a tool that gives the agent more tools. Its value names them, and the log stores that value, so a replay loads the same tools at the
 * same turn without running the handler.
 */
import { Contract, type Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Prompt } from "../effectAi.ts"
import type { LoaderOptions } from "../options/agent.ts"

/** The tools of each loader, by its `success` schema, which stays the same if a guard such as a rate limit copies the tool. */
const loadableToolsBySchema = new WeakMap<object, ReadonlyArray<Tool.Any>>()

const loadedSchema = () => Schema.Struct({ loaded: Schema.Array(Schema.String) })
const isLoaderResult = Schema.is(loadedSchema())

export const loader = (name: string, options: LoaderOptions<ReadonlyArray<Tool.Any>, any, any>): Tool.Any => {
  const { description = "", parameters, select, tools } = options
  if (!Array.isArray(options.tools) || !tools.every(Tool.isTool))
    throw new TypeError(`Agent.loader("${name}"): tools must be an array of tools`)
  const names = tools.map((tool) => tool.name)
  const success = loadedSchema()
  loadableToolsBySchema.set(success, [...tools])
  return Tool.make(name, {
    description,
    ...(parameters === undefined ? {} : { parameters }),
    success,
    contract: Contract.readOnly,
    handler: (params: unknown) =>
      Effect.flatMap(select?.(params) ?? Effect.succeed(names), (loaded) => {
        const unknownNames = loaded.filter((toolName) => !names.includes(toolName))
        return unknownNames.length === 0
          ? Effect.succeed({ loaded })
          : Effect.die(new Error(`select returned ${unknownNames.join(", ")}, but the tools are ${names.join(", ")}`))
      })
  })
}

const getLoadableTools = (tool: Tool.Any | undefined): ReadonlyArray<Tool.Any> | undefined =>
  tool?.success === undefined ? undefined : loadableToolsBySchema.get(tool.success)

/** A *loader* is a tool whose call adds further tools to the agent. */
export const isLoader = (tool: Tool.Any | undefined): boolean => getLoadableTools(tool) !== undefined

/** Adds the tools of the loaders in `tools`, which may be loaders too: those in `loaded`, or else all. The first tool with each name counts. */
export const withLoadedTools = (
  tools: ReadonlyArray<Tool.Any>,
  loaded?: ReadonlySet<string>
): ReadonlyArray<Tool.Any> => {
  const allTools = [...tools]
  const takenNames = new Set(tools.map(({ name }) => name))
  // the iterator also visits what we append
  for (const tool of allTools)
    for (const loadable of getLoadableTools(tool) ?? []) {
      if (takenNames.has(loadable.name) || loaded?.has(loadable.name) === false) continue
      takenNames.add(loadable.name)
      allTools.push(loadable)
    }
  return allTools
}

const readLoadedNames = (value: unknown): ReadonlyArray<string> => (isLoaderResult(value) ? value.loaded : [])

/** The names that the loaders of a fan-out returned. */
const listLoadedByReport = (
  report: Pick<Report.Report, "calls">,
  tools: ReadonlyMap<string, Tool.Any>
): ReadonlyArray<string> =>
  report.calls.flatMap(({ outcome, tool }) =>
    outcome._tag === "Succeeded" && isLoader(tools.get(tool)) ? readLoadedNames(outcome.value) : []
  )

/** The names that loaders returned in the `history` of an earlier run. */
const listLoadedInHistory = ({ content }: Prompt.Prompt, tools: ReadonlyArray<Tool.Any>): ReadonlyArray<string> => {
  const loaders = new Set(tools.filter(isLoader).map(({ name }) => name))
  return content
    .flatMap((message) => (message.role === "tool" ? message.content : []))
    .flatMap((part) => (part.type === "tool-result" && loaders.has(part.name) ? readLoadedNames(part.result) : []))
}

/** `LoadedTools` owns the names of the tools that loaders have added to a run, in the order of loading. */
export class LoadedTools {
  private readonly loaded: Set<string>

  /** Begins with what the loaders among `tools` returned in `history`. */
  constructor(history: Prompt.Prompt, tools: ReadonlyArray<Tool.Any>) {
    this.loaded = new Set(listLoadedInHistory(history, tools))
  }

  get names(): ReadonlySet<string> {
    return this.loaded
  }

  /** Adds what the successful loaders of a fan-out returned. */
  addLoadedBy(report: Pick<Report.Report, "calls">, tools: ReadonlyMap<string, Tool.Any>): void {
    this.addAll(listLoadedByReport(report, tools))
  }

  addAll(names: ReadonlyArray<string>): void {
    for (const name of names) this.loaded.add(name)
  }

  /** The names that were added since there were `size` of them. */
  listSince(size: number): ReadonlyArray<string> {
    return [...this.loaded].slice(size)
  }
}
