/**
 * `toolscope tools`: lists every tool with its contract, and says what the contract allows. With `--write`, writes a
 * configuration that contains all contracts.
 */
import { Contract, Tool } from "@toolscope/core"
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import { refusedReport } from "@toolscope/core/internal/shared/reports"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import type { Gateway, McpTools } from "@toolscope/mcp"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { existsSync, readFileSync, realpathSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs"
import { isDeepStrictEqual } from "node:util"
import type { ToolsFlags } from "../internal/args/arguments.ts"
import { exitCodes } from "../internal/exitCodes.ts"
import { describe } from "../internal/describe.ts"
import { type Fault, fault, Refusal } from "../internal/refusal.ts"
import { refusalLines } from "../internal/run/launch.ts"
import { newRunId } from "../internal/run/runId.ts"
import * as Signals from "../internal/run/signals.ts"
import type { Output } from "../internal/terminal/output.ts"
import { oneLine, type Paint, paintFor, printable } from "../internal/terminal/text.ts"
import { edited } from "../internal/tools/editJson.ts"
import { type Size, sizesOf, sizesText } from "../internal/tools/listSize.ts"
import { hintsText, propose } from "../internal/tools/proposal.ts"
import { loadAll, openAll } from "../internal/tools/sources.ts"
import type { Found } from "../internal/tools/toolModules.ts"

export const tools = async (flags: ToolsFlags, output: Output): Promise<number> => {
  const listing = Effect.gen(function* () {
    const { faults, value } = yield* Effect.promise(() => loadAll(flags))
    const all = [...faults, ...writeFaults(flags)]
    if (all.length > 0) return yield* new Refusal({ faults: all })
    // only tools of servers have hints
    const entryOf = value.config === undefined ? () => undefined : (yield* Effect.promise(mcp)).McpTools.entryOf
    const found = (yield* openAll(value, output)).map((one): Listed => {
      const entry = entryOf(one.tool)
      const { review } = value.config?.mcpServers[entry?.server ?? ""]?.toolscope ?? {}
      return { ...one, entry, review: entry === undefined ? undefined : review?.[entry.name] }
    })
    if (flags.write !== undefined) return yield* write(flags, flags.write, found, output)
    const sizes = value.config === undefined ? [] : sizesIn((yield* Effect.promise(mcp)).Gateway.listed, found)
    if (flags.json) return `${JSON.stringify({ toolscope: 1, tools: found.map(toJson), sizes })}\n`
    return [toText(found, paintFor(process.stdout)), ...(sizes.length === 0 ? [] : [sizesText(sizes)])].join("\n")
  })
  const fiber = Effect.runFork(Effect.scoped(listing))
  const signals = Signals.listen(
    () => {
      fiber.interruptUnsafe()
    },
    () => {}
  )
  const exit = await Effect.runPromise(Fiber.await(fiber))
  signals.restore()
  const signal = signals.first()
  if (signal !== undefined) return exitCodes[signal]
  if (Exit.isSuccess(exit)) {
    await output.write(exit.value)
    return exitCodes.succeeded
  }
  const error = Cause.squash(exit.cause)
  if (!(error instanceof Refusal)) throw error
  if (flags.json) await output.write(`${JSON.stringify(refusedReport(newRunId(), error.faults))}\n`)
  else for (const line of refusalLines(error.faults)) output.error(line)
  return exitCodes.refused
}

/** The tools as a host reads them, by server. */
const sizesIn = (listed: typeof Gateway.listed, found: ReadonlyArray<Listed>): ReadonlyArray<Size> =>
  sizesOf(
    listed(found.map(({ tool }) => tool)).map((tool, at) => {
      const one = found[at]
      return { tool, of: one === undefined ? "(fanout)" : (one.entry?.server ?? one.source) }
    })
  )

/** Loaded only if there are servers, because it takes time. */
const mcp = () => import("@toolscope/mcp")

/** A tool, with the hints of its server. */
interface Listed extends Found {
  readonly entry: McpTools.Entry | undefined
  /** The note under `review` in the configuration. */
  readonly review: string | undefined
}

const writeFaults = ({ force, mcp, write }: ToolsFlags): ReadonlyArray<Fault> => {
  if (write === undefined) {
    return force ? [fault("--force needs --write FILE", "BadUsage")] : []
  }
  if (mcp === undefined) return [fault("--write needs --mcp CONFIG", "BadUsage")]
  return write !== "-" && !force && existsSync(write)
    ? [fault(`${write} already exists: choose another file, or replace it with --force`, "BadFile")]
    : []
}

/** Writes the configuration, or returns the new part. An existing file is replaced in one step, so it is never incomplete. */
const write = (
  { force, mcp: config }: ToolsFlags,
  target: string,
  found: ReadonlyArray<Listed>,
  output: Output
): Effect.Effect<string, Refusal> =>
  Effect.gen(function* () {
    const text = TextFile.decode(readFileSync(config!))
    const { Config } = yield* Effect.promise(mcp)
    const before = (yield* Effect.orDie(Config.toJson(text))) as Record<string, unknown>
    const entries = found.flatMap(({ entry }) => entry ?? [])
    const { part, toReview, tools, whole } = propose(before, entries)
    const toDo = `contracts for ${tools} tools${toReview === 0 ? "" : `; review ${toReview} of them, listed under "review"`}`
    if (target === "-") {
      output.error(`toolscope: ${toDo}`)
      // the whole configuration may contain secrets
      return `${JSON.stringify(part, null, 2)}\n`
    }
    const { changed, value } = yield* Effect.tryPromise(() => edited(text, before, whole)).pipe(
      Effect.flatMap((changed) => Effect.map(Config.toJson(changed), (value) => ({ changed, value }))),
      Effect.orElseSucceed(() => ({ changed: "", value: undefined }))
    )
    if (!isDeepStrictEqual(value, whole)) {
      const message = `${config!} cannot be changed without losing something: print the new part with --write -, and add it yourself`
      return yield* new Refusal({ faults: [fault(message, "BadFile")] })
    }
    try {
      replace(target, changed, statSync(config!).mode & 0o777, force)
    } catch (error) {
      return yield* new Refusal({ faults: [fault(`${target} cannot be written: ${describe(error)}`, "BadFile")] })
    }
    output.error(`toolscope: wrote ${oneLine(target)}: ${toDo}`)
    return ""
  })

const replace = (target: string, text: string, mode: number, force: boolean): void => {
  if (!force || !existsSync(target)) {
    writeFileSync(target, text, { mode, flag: "wx" })
    return
  }
  const file = realpathSync(target)
  const beside = `${file}.${process.pid}.tmp`
  try {
    writeFileSync(beside, text, { mode: statSync(file).mode & 0o777, flag: "wx" })
    renameSync(beside, file)
  } catch (error) {
    rmSync(beside, { force: true })
    throw error
  }
}

/** Says what a contract allows. */
const consequences = ({ source, tool }: Found) => ({
  retry: ContractRules.canRetry(tool.contract),
  overlap: ContractRules.canOverlap(tool.contract),
  stop: stopMeans(tool, source)
})

const stopMeans = ({ contract, drives }: Tool.Any, source: string): string => {
  const how = source === "MCP server" ? howServers(contract) : howOthers(contract, drives)
  if (contract.effect === "none") return `${how}; the tool only reads`
  return contract.commit === "marked"
    ? `${how}; the report lists each commit that has begun`
    : `${how}; without an answer, the outcome is Unknown`
}

const howServers = (contract: Contract.Contract): string => {
  const interruption = contract.effect === "none" ? "anywhere" : contract.interruption
  if (interruption === "never") return "waits for the answer, without telling the server"
  return interruption === "anywhere"
    ? "tells the server, and waits until the server reacts"
    : "tells the server, and waits for the answer"
}

const howOthers = (contract: Contract.Contract, drives: Tool.Any["drives"]): string => {
  if (drives === "promise") return "aborts the signal, and waits for the tool"
  if (contract.effect === "none") return "interrupts the tool anywhere"
  if (contract.interruption === "never") return "tells the tool, and waits for it"
  return contract.commit === "marked" && contract.interruption === "beforeCommit"
    ? "interrupts the tool before its first commit, and waits for it afterwards"
    : "interrupts the tool anywhere"
}

const retryMeans = (contract: Contract.Contract, allowed: boolean): string => {
  if (!allowed) return "refused"
  return contract.effect !== "none" && contract.repeat === "never" ? "allowed if nothing has happened" : "allowed"
}

/** The names in the identity of a tool with `once`, or `"custom"` for a function. The data of a contract lacks them. */
const onceOf = ({ contract }: Tool.Any): ReadonlyArray<string> | "custom" | undefined => {
  if (contract.effect === "none" || contract.once !== true) return undefined
  return typeof contract.identity === "function" ? "custom" : contract.identity
}

const toJson = ({ entry, review, source, tool }: Listed): object => ({
  name: tool.name,
  description: tool.description,
  source,
  contract: Contract.toData(tool.contract),
  once: onceOf(tool),
  ...(entry === undefined ? {} : { server: entry.server, hints: entry.hints }),
  ...(review === undefined ? {} : { review }),
  ...consequences({ source, tool }),
  parameters: parametersJsonSchemaOf(tool) ?? null
})

const toText = (found: ReadonlyArray<Listed>, paint: Paint): string => {
  if (found.length === 0) return "no tools: add --tools MODULE or --mcp CONFIG\n"
  return found
    .map((each) => {
      const { tool } = each
      const { asserted, effect, ...rest } = Contract.toData(tool.contract)
      const { overlap, retry, stop } = consequences(each)
      const hints = each.entry === undefined ? undefined : hintsText(each.entry.hints)
      const fields = Object.entries({ effect, ...rest }).map(
        ([key, value]) => `${key}: ${typeof value === "object" ? JSON.stringify(value) : String(value)}`
      )
      const once = onceOf(tool)
      const lines = [
        paint("bold", oneLine(tool.name)),
        `  contract  ${oneLine(fields.join(", "))}`,
        ...(once === undefined
          ? []
          : [`  once      for each ${once === "custom" ? "identity" : oneLine(once.join(" and "))}`]),
        `  asserted  by ${who[asserted]}`,
        ...(hints === undefined ? [] : [`  hints     ${hints}`]),
        ...(each.review === undefined ? [] : [`  review    ${oneLine(each.review)}`]),
        `  retry     ${retryMeans(tool.contract, retry)}`,
        `  overlap   ${overlap ? "allowed" : "refused"}`,
        `  stop      ${stop}`,
        ...(tool.description === ""
          ? []
          : [
              `  ${printable(tool.description)
                .trim()
                .replace(/(?<!\s)\s*\n\s*/g, "\n  ")}`
            ])
      ]
      return `${lines.join("\n")}\n`
    })
    .join("\n")
}

const who: { readonly [A in Contract.Contract["asserted"]]: string } = {
  operator: "the operator",
  hint: "nobody: the hints of the server are not trusted, so Toolscope assumes the worst",
  default: "nobody, so Toolscope assumes the worst"
}
