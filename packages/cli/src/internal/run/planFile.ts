/**
 * Reads the plan of `toolscope run` from a file, or from standard input.
 *
 * - **Rules of its time.** A session that began under rules 1 continues with the plan as those rules read it: without
 *   limits, with the last of two equal keys, and with long integers rounded. No other session may get that plan.
 */
import { type Plan, PlanDocument, type PlanError, type Tool } from "@toolscope/core"
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import { type Behaviour, currentRules, firstRules, type Rules } from "@toolscope/core/internal/shared/replay"
import { documentLimits, findValuesFault } from "@toolscope/core/internal/shared/plans"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { createReadStream } from "node:fs"
import { describe } from "../describe.ts"
import { type Fault, fault } from "../refusal.ts"

/** Whether the command continues a session that began before `behaviour`, by default under rules 1. Without a plan: whether it may. */
export type IsEarlier = (plan: Plan.Any | undefined, behaviour?: Behaviour) => Effect.Effect<boolean>

export interface PlanFile {
  readonly text: string
  /** Whether the text is a program of code mode. It then has no document. */
  readonly isProgram?: true
  /** The document under the current rules, or why it has none. */
  readonly document: Result.Result<unknown, Fault>
  /** The faults that no tools and no session can lift. */
  readonly faults: ReadonlyArray<Fault>
}

const { bytes: maxBytes, depth: maxDepth } = documentLimits

/** Stops reading past the limit, unless the file `mayBeLarger`. */
export const readBytes = async (path: string, mayBeLarger: () => Promise<boolean>): Promise<Buffer | undefined> => {
  const chunks: Array<Buffer> = []
  let size = 0
  for await (const chunk of (path === "-" ? process.stdin : createReadStream(path)) as AsyncIterable<Buffer>) {
    if (size <= maxBytes && size + chunk.length > maxBytes && !(await mayBeLarger())) return undefined
    size += chunk.length
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

const programFile = /\.[cm]?[jt]s$/i

/** A plan document may have any name. A program never begins with a brace and a key. */
const isProgram = (path: string, text: string): boolean => programFile.test(path) && !/^\s*\{\s*"/.test(text)

export const readPlan = async (path: string, isEarlier: IsEarlier): Promise<PlanFile> => {
  const name =
    path === "-" ? "the plan on standard input" : `the ${programFile.test(path) ? "program" : "plan"} ${path}`
  const refused = (why: Fault): PlanFile => ({ text: "", document: Result.fail(why), faults: [why] })
  const mayBeEarlier = () => Effect.runPromise(isEarlier(undefined))
  const tooLarge = fault(
    `${name} is too large: at most ${maxBytes / 1024 / 1024} MiB. Split it, or pass large values as files`,
    "BadShape"
  )
  let text: string
  try {
    const bytes = await readBytes(path, mayBeEarlier)
    if (bytes === undefined) return refused(tooLarge)
    text = TextFile.decode(bytes)
    if (isProgram(path, text)) return { text, isProgram: true, document: Result.succeed(undefined), faults: [] }
    if (bytes.length > maxBytes) return { text, document: Result.fail(tooLarge), faults: [] }
  } catch (error) {
    return refused(fault(`${name} cannot be read: ${describe(error)}`, "BadFile"))
  }
  const valuesFault = findValuesFault(text)
  if (valuesFault !== undefined && !(await Effect.runPromise(isEarlier(undefined, "limitsDocumentValues"))))
    return refused(fault(`${name}: ${valuesFault.message}`, "BadShape"))
  try {
    return { text, document: Result.succeed(TextFile.parseJson(text, { maxDepth })), faults: [] }
  } catch (error) {
    const why =
      error instanceof RangeError
        ? fault(`${name}: ${error.message}`, "BadShape")
        : fault(`${name} is not valid JSON: ${describe(error)}`, "BadJson")
    return (await mayBeEarlier()) ? { text, document: Result.fail(why), faults: [] } : refused(why)
  }
}

export interface Decoded extends PlanDocument.Decoded<any> {
  readonly document: unknown
}

/** Checks the plan against its tools. */
export const decodePlan = (
  { document, text }: PlanFile,
  tools: ReadonlyArray<Tool.Any>,
  isEarlier: IsEarlier
): Effect.Effect<Decoded, ReadonlyArray<Fault>> =>
  Effect.gen(function* () {
    const decode = (document: unknown, rules: Rules): Effect.Effect<Decoded, PlanError.PlanError> =>
      Effect.map(PlanDocument.decode(document, tools, { rules }), (decoded) => ({ ...decoded, document }))
    const current: Result.Result<Decoded, ReadonlyArray<Fault>> = Result.isFailure(document)
      ? Result.fail([document.failure])
      : Result.mapError(yield* Effect.result(decode(document.success, currentRules)), ({ faults }) => faults)
    // the two rules read an accepted plan alike, unless it has a long integer
    const mayDiffer = Result.isFailure(current) || /\d{16}/.test(text)
    if (mayDiffer && (yield* isEarlier(undefined))) {
      const json = Effect.try((): unknown => JSON.parse(text))
      const earlier = yield* Effect.result(Effect.flatMap(json, (document) => decode(document, firstRules)))
      if (Result.isSuccess(earlier) && (yield* isEarlier(earlier.success.plan))) return earlier.success
    }
    return yield* Effect.fromResult(current)
  })
