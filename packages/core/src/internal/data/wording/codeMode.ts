/**
 * Reads the report of a program that a model has written in code mode.
 *
 * A program that ends by itself returns a **call list**, which has source lines and parameters that the report
 * lacks. A model must read each call once: from that list while it is true, and otherwise from the report.
 */
import type { Failure, Json } from "../../../Format.ts"
import { isRecord, readStringField } from "../json/json.ts"

export const isCodeModeCall = ({
  contract,
  tool
}: {
  readonly contract: { readonly composite?: boolean | undefined }
  readonly tool: string
}): boolean => contract.composite === true && tool === "run_code"

/** An entry of a call list: a `CodeError.Call` of `@toolscope/code`. */
export interface ProgramCall {
  readonly line?: number
  readonly tool: string
  readonly params: string
  readonly outcome: string
  readonly message?: string
  readonly changes?: string
  readonly returned?: string
  readonly idempotencyKeys?: ReadonlyArray<string>
}

const isEntry = (json: unknown): json is ProgramCall =>
  ["tool", "params", "outcome"].every((key) => readStringField(json, key) !== undefined)

const readListField = (json: Json | undefined, key: string): ReadonlyArray<unknown> | undefined =>
  isRecord(json) && Array.isArray(json[key]) ? (json[key] as ReadonlyArray<unknown>) : undefined

/** The call list in the value of a program, or in the details of its error. */
export const findProgramCalls = (json: Json | undefined): ReadonlyArray<ProgramCall> | undefined => {
  const calls = readListField(json, "calls")
  return calls?.every(isEntry) === true ? calls : undefined
}

export const readProgramLogs = (json: Json | undefined): ReadonlyArray<string> =>
  readListField(json, "logs")?.filter((line) => typeof line === "string") ?? []

/** Leaves only the logs in the details of a program's error. The message and the lines about its calls say the rest. */
export const withoutProgramCalls = (failure: Failure): Failure => {
  const { details, ...rest } = failure
  if (findProgramCalls(details) === undefined) return failure
  const logs = readProgramLogs(details)
  return logs.length === 0 ? rest : { ...rest, details: { logs } }
}

const outcomePhrases: { readonly [outcome: string]: string } = {
  Succeeded: "succeeded",
  Failed: "failed",
  Cancelled: "stopped",
  Unknown: "no result",
  Skipped: "not started",
  Refused: "refused",
  Denied: "denied"
}

/**
 * Says whether a write was undone, or has succeeded and remains. The message of an entry already warns about all other
 * writes.
 */
const describeChange = ({ changes, outcome }: ProgramCall): ReadonlyArray<string> => {
  if (changes === "undone") return ["its change was undone"]
  return changes === "remain" && outcome === "Succeeded" ? ["its change remains"] : []
}

const maxMessageLength = 1_000

export const describeProgramCall = (entry: ProgramCall): string => {
  const { line, message, outcome, params, returned, tool } = entry
  const call = `${tool}(${params === "{}" ? "" : params})`.replaceAll(/\s+/g, " ")
  const shortMessage = message !== undefined && message.length > maxMessageLength ? cutMiddle(message) : message
  const ending = `${outcomePhrases[outcome] ?? outcome}${shortMessage === undefined ? "" : ` (${JSON.stringify(shortMessage)})`}`
  const value = returned === undefined ? [] : [`it returned ${returned}`]
  return `${line === undefined ? "" : `line ${line}, `}${call}: ${[ending, ...describeChange(entry), ...value].join("; ")}`
}

/** Shortens a message in the middle, because its warnings are at the end. */
const cutMiddle = (message: string): string =>
  `${message.slice(0, maxMessageLength / 2)}…${message.slice(-maxMessageLength / 2)}`
