/**
 * Loads tools from modules and MCP servers. We first check everything that we can check without starting anything. If all
 * of that is valid, we start servers and build layers. Each step reports all of its faults together.
 */
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import type * as Mcp from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { readFile } from "node:fs/promises"
import { describe } from "../describe.ts"
import { type Fault, fault, Refusal } from "../refusal.ts"
import type { Output } from "../terminal/output.ts"
import { oneLine } from "../terminal/text.ts"
import { ask } from "./inputs.ts"
import { refuseLogin, showLogin } from "./login.ts"
import { build, type Found, load, type ToolModule } from "./toolModules.ts"

export interface Loaded {
  readonly modules: ReadonlyArray<ToolModule>
  readonly config: Mcp.Config.Config | undefined
}

/** The result of a step, and its faults. */
export interface Step<A> {
  readonly value: A
  readonly faults: ReadonlyArray<Fault>
}

/** Loads modules and the configuration. Starts no server and builds no layer. */
export const loadAll = async (flags: {
  readonly tools: ReadonlyArray<string>
  readonly mcp: string | undefined
}): Promise<Step<Loaded>> => {
  const [loaded, config] = await Promise.all([
    Promise.all(flags.tools.map(load)),
    flags.mcp === undefined ? Result.succeed(undefined) : readConfig(flags.mcp)
  ])
  const results: ReadonlyArray<Result.Result<unknown, Fault>> = [...loaded, config]
  return {
    value: {
      modules: loaded.flatMap((module) => (Result.isSuccess(module) ? [module.success] : [])),
      config: Result.isSuccess(config) ? config.success : undefined
    },
    faults: results.flatMap((result) => (Result.isFailure(result) ? [result.failure] : []))
  }
}

const readConfig = async (path: string): Promise<Result.Result<Mcp.Config.Config, Fault>> => {
  let text: string
  try {
    text = TextFile.decode(await readFile(path))
  } catch (error) {
    return Result.fail(fault(`MCP configuration ${path} cannot be read: ${describe(error)}`, "BadFile"))
  }
  // loaded only if there are servers, because it takes time
  const { Config } = await import("@toolscope/mcp")
  const config = await Effect.runPromise(Effect.result(Config.parse(text)))
  return Result.mapError(config, (error) => fault(`MCP configuration ${path}: ${error.message}`, "BadServer"))
}

/** Starts the servers and builds the layers. They live as long as the scope. A tool that its server describes badly is left out with a warning. */
export const openAll = (
  { config, modules }: Loaded,
  output: Output,
  { usesStoredLogins = false } = {}
): Effect.Effect<ReadonlyArray<Found>, Refusal, Scope.Scope> => {
  const unattended = usesStoredLogins ? { login: refuseLogin(output) } : {}
  const servers =
    config === undefined
      ? []
      : [
          Effect.flatMap(
            Effect.promise(() => import("@toolscope/mcp")),
            ({ McpTools }) =>
              Effect.promise((signal) => ask(McpTools.inputs(config), signal)).pipe(
                Effect.flatMap((inputs) =>
                  McpTools.open(config, {
                    inputs,
                    ...(process.stderr.isTTY ? { login: showLogin(output) } : unattended)
                  })
                ),
                Effect.flatMap(({ leftOut, tools }) => {
                  for (const one of leftOut) output.error(leftOutLine(one))
                  return tools
                }),
                Effect.map((tools): ReadonlyArray<Found> => tools.map((tool) => ({ tool, source: "MCP server" }))),
                Effect.mapError((error): ReadonlyArray<Fault> =>
                  error.message.split(/\n(?=MCP server )/).map((m) => fault(m, "BadServer"))
                )
              )
          )
        ]
  const opened = Effect.forEach([...modules.map(build), ...servers], Effect.result, { concurrency: "unbounded" })
  return Effect.flatMap(opened, (results) => {
    const faults = results.flatMap((result) => (Result.isFailure(result) ? result.failure : []))
    const found = results.flatMap((result) => (Result.isSuccess(result) ? result.success : []))
    const all = [...faults, ...duplicates(found)]
    return all.length > 0 ? Effect.fail(new Refusal({ faults: all })) : Effect.succeed(found)
  })
}

/** Says which tool cannot be used, and why. */
export const leftOutLine = ({ kind, name, server, why }: Mcp.McpTools.Servers["leftOut"][number]): string =>
  `toolscope: left out ${kind} ${JSON.stringify(oneLine(name))} of MCP server ${JSON.stringify(server)}: ${oneLine(why)}`

const duplicates = (found: ReadonlyArray<Found>): ReadonlyArray<Fault> => {
  const sources = new Map<string, Array<string>>()
  for (const { source, tool } of found) {
    const known = sources.get(tool.name)
    if (known === undefined) sources.set(tool.name, [source])
    else known.push(source)
  }
  return [...sources]
    .filter(([, from]) => from.length > 1)
    .map(([name, from]) =>
      fault(`${from.length} tools are named ${JSON.stringify(name)}: in ${from.join(" and ")}`, "DuplicateTool")
    )
}
