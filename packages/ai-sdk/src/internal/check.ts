/**
 * Checks the options of `toolscope`, and lists everything that is wrong.
 */
import { type Duration, millisOf } from "@toolscope/promise"
import type { ToolSet } from "ai"
import type { Options } from "./types.ts"

const known = [
  "contracts",
  "settings",
  "plan",
  "code",
  "onReport",
  "drain",
  "undo",
  "concurrency",
  "timeout",
  "despite",
  "claim",
  "allowEdits",
  "approvalExpires",
  "approveFirst",
  "gather",
  "signal",
  "resultLimits",
  "id",
  "budget",
  "limits",
  "loop",
  "retryRatio",
  "keep",
  "onEvent",
  "onQuestion"
]
const knownSettings = ["timeout", "totalTimeout", "retry", "cost", "approvalExpires", "streams"]
const presets: ReadonlyArray<unknown> = ["readOnly", "idempotent", "irreversible"]

export const check = <TOOLS extends ToolSet>(tools: TOOLS, options: Options<TOOLS>): void => {
  if (!isObject(tools)) throw new TypeError("toolscope(): tools must be an object of tools by name")
  if (!isObject(options)) throw new TypeError("toolscope(): options must be an object")
  const wrong: Array<string> = [...strange("option", options, known)]
  for (const part of ["contracts", "settings"] as const) {
    const given: unknown = options[part]
    if (given === undefined) continue
    if (!isObject(given)) wrong.push(`${part} must be an object with the names of tools as keys`)
    else wrong.push(...strange(`tool in ${part}`, given, Object.keys(tools)))
  }
  for (const [name, contract] of Object.entries(options.contracts ?? {})) {
    if (isObject(contract) && "tools" in contract) {
      if (Object.keys(contract).length > 1)
        wrong.push(`contracts.${name} lists tools, so its contract follows from theirs: remove its other fields`)
      if (typeof tools[name]?.execute !== "function")
        wrong.push(`contracts.${name} lists tools, but ${name} has no execute`)
    }
    if (typeof contract === "string" && !presets.includes(contract)) {
      wrong.push(
        `contracts.${name} must be ${presets.map((p) => `"${String(p)}"`).join(", ")} or a contract, got "${contract}"`
      )
    }
  }
  for (const [name, settings] of Object.entries(options.settings ?? {})) {
    if (isObject(settings))
      wrong.push(
        ...strange(`setting of ${name}`, settings, knownSettings),
        ...wrongExpiry(`settings.${name}.`, settings)
      )
    else wrong.push(`settings.${name} must be an object`)
  }
  for (const name of ["plan", "code", "onReport", "despite", "claim"] as const) {
    if (options[name] !== undefined && typeof options[name] !== "function") wrong.push(`${name} must be a function`)
  }
  if (options.code !== undefined) wrong.push(...wrongWithCode(tools, options))
  wrong.push(...wrongExpiry("", options))
  if (!["undefined", "boolean", "function"].includes(typeof options.allowEdits))
    wrong.push("allowEdits must be true, false or a function")
  if (!["undefined", "boolean"].includes(typeof options.approveFirst)) wrong.push("approveFirst must be true or false")
  const { gather } = options
  if (gather !== undefined && !(typeof gather === "number" && gather >= 0 && gather <= 60_000)) {
    wrong.push(`gather must be a number of milliseconds from 0 to 60,000, got ${JSON.stringify(gather)}`)
  }
  if (options.signal !== undefined && !(options.signal instanceof AbortSignal))
    wrong.push("signal must be an AbortSignal")
  if (wrong.length > 0) throw new TypeError(`toolscope(): ${wrong.join("; ")}`)
}

const wrongWithCode = (tools: ToolSet, { onQuestion, plan }: Options<any>): ReadonlyArray<string> => [
  ...(plan === undefined ? [] : ["remove plan: with code, each program is its own plan"]),
  ...(Object.hasOwn(tools, "run_code") ? ["code needs the name run_code: rename your tool"] : []),
  ...Object.entries(tools)
    .filter(
      ([, tool]) =>
        onQuestion === undefined && tool.execute !== undefined && Boolean(Reflect.get(tool, "needsApproval"))
    )
    .map(([name]) => `${name} needs approvals, which the AI SDK cannot ask for inside a program: pass onQuestion`)
]

const wrongExpiry = (
  prefix: string,
  { approvalExpires }: { readonly approvalExpires?: unknown }
): ReadonlyArray<string> =>
  approvalExpires === undefined || millisOf(approvalExpires as Duration) !== undefined
    ? []
    : [`${prefix}approvalExpires must be a duration such as "10 minutes", got ${JSON.stringify(approvalExpires)}`]

const isObject = (u: unknown): u is Record<string, unknown> => typeof u === "object" && u !== null && !Array.isArray(u)

const strange = (what: string, given: object, known: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.keys(given)
    .filter((key) => !known.includes(key))
    .map((key) => `unknown ${what} ${JSON.stringify(key)}; known are ${known.join(", ")}`)
