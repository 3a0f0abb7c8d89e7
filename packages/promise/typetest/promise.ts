/**
 * The value of a run has the shape of its plan, mistakes do not compile, and reasons of errors agree with the core's.
 */
import * as z from "zod"
import type * as CoreLog from "@toolscope/core/Log"
import type * as CoreQuestionError from "@toolscope/core/QuestionError"
import {
  advisory,
  all,
  type AskResult,
  call,
  contract,
  type Contract as PlainContract,
  type ContractData,
  deadline,
  firstSuccess,
  type Log,
  type LogRefusal,
  type Outcome,
  type Plan,
  type QuestionRefusal,
  quorum,
  type Report,
  run,
  runSession,
  settled,
  tool,
  type Tool
} from "@toolscope/promise"

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
const check = <_ extends true>(): void => {}
/** The value has exactly this type. */
const is =
  <T>() =>
  <U>(_: U, ..._wrong: Equal<T, U> extends true ? [] : [never]): void => {}
/** The value of the plan has exactly this type. */
const gives =
  <T>() =>
  <A>(_: Plan<A>, ..._wrong: Equal<T, A> extends true ? [] : [never]): void => {}

const { readOnly } = contract
const length = tool({
  name: "length",
  parameters: z.object({ text: z.string(), unit: z.string().default("char") }),
  result: z.string().transform((text) => text.length),
  contract: readOnly,
  execute: async ({ text, unit }) => {
    is<string>()(unit)
    return text
  }
})
const answer = tool({ name: "answer", contract: readOnly, execute: () => 42 as const })
const text = tool({ name: "text", contract: readOnly, execute: async () => String(1) })
const later = tool({
  name: "later",
  contract: { effect: "mutating", repeat: "keyed", failure: { SoldOut: "nothing" } },
  execute: async (params, { attempt, call, idempotencyKey, runId, signal }) => {
    is<{}>()(params)
    is<AbortSignal>()(signal)
    return { attempt, call, idempotencyKey, runId }
  }
})

is<Tool<"length", { text: string; unit?: string | undefined }, number>>()(length)
is<Tool<"answer", {}, 42>>()(answer)
gives<{ attempt: number; call: string; idempotencyKey: string; runId: string }>()(call(later))

const one = call(length, { text: "a" })
is<Plan<number, Outcome<number>>>()(one)
const record = all({ a: one, b: advisory(call(answer)) })
gives<{ readonly a: number; readonly b: 42 | null }>()(record)
const list = all([one, call(answer)])
gives<readonly [number, 42]>()(list)
gives<ReadonlyArray<string | number>>()(quorum(1, [one, call(text)]))
gives<{ readonly a?: number; readonly b?: 42 }>()(quorum(1, { a: one, b: call(answer) }))
gives<readonly [number, 42] | string>()(firstSuccess({ a: list, b: call(text) }))
gives<{
  readonly a: Outcome<number>
  readonly b: readonly [Outcome<number>, Outcome<42>]
  readonly c: Outcome<42>
}>()(settled(all({ a: one, b: deadline(list, "1 second"), c: advisory(call(answer)) })))

const tools = [length, answer, later]
export const reports = async (): Promise<void> => {
  const report = await run(record, { tools })
  is<Report<{ readonly a: number; readonly b: 42 | null }>>()(report)
  if (report.status === "succeeded") is<number>()(report.value.a)
  if (report.status === "failed") is<string>()(report.reason._tag)
  if (report.status === "refused") is<string | undefined>()(report.faults[0]?.pointer)
  const parsed: unknown = JSON.parse("{}")
  is<Report>()(await run(parsed, { tools }))

  // @ts-expect-error the parameters are those of the schema
  call(length, { text: 1 })
  // @ts-expect-error they are required
  call(length)
  // @ts-expect-error a contract is required
  tool({ name: "none", execute: () => 1 })
  // @ts-expect-error a contract says what it does to the world
  tool({ name: "none", contract: { repeat: "never" }, execute: () => 1 })
  // @ts-expect-error a tool that only reads needs no word on repetition
  tool({ name: "none", contract: { effect: "none", repeat: "never" }, execute: () => 1 })
  // @ts-expect-error an advisory stands directly under all
  quorum(1, [advisory(one)])
  // @ts-expect-error and not at the root: there it is just data
  const root: Plan = advisory(one)
  // @ts-expect-error a duration has a unit
  deadline(one, "1")
  // @ts-expect-error a plan that is data needs its tools
  await run(JSON.parse("{}") as unknown)
  return root as never
}

// An answer is what its schema makes of it.
const asks = tool({
  name: "asks",
  parameters: z.object({ to: z.string() }),
  contract: readOnly,
  approval: ({ to }, { effect }) => to !== "" && effect !== "none",
  execute: async (_params, { ask, askResult }) => {
    is<Date>()(await ask({ prompt: "When?", schema: z.coerce.date(), expires: "2 hours" }))
    is<AskResult<string>>()(await askResult({ prompt: "Who?", schema: z.string() }))
    // @ts-expect-error a schema is required
    await ask({ prompt: "What?" })
    return ask({ prompt: "How many?", schema: z.string().transform(Number) })
  }
})
is<Tool<"asks", { to: string }, number>>()(asks)
// @ts-expect-error a rule sees the parameters of its tool
tool({ name: "asks", contract: readOnly, approval: ({ to }) => to === "", execute: () => 1 })
export const continues = async (log: Log): Promise<void> => {
  const plan = all({ a: call(asks, { to: "Ada" }) })
  const session = { id: "s", log }
  const options = { tools: [asks], session }
  const report = await run(plan, {
    ...options,
    onQuestion: ({ id }, { answer }) => answer(id, 1, { by: "Ada" })
  })
  if (report.status === "succeeded") is<{ readonly a: number }>()(report.value)
  // @ts-expect-error a stored session has a log
  await run(plan, { tools: [asks], session: { id: "s" } })
  const trip = await runSession(
    async ({ run, step }) => {
      const { value } = await run(plan)
      is<{ readonly a: number } | undefined>()(value)
      return step("choose", async () => value?.a ?? 0)
    },
    { ...session, tools: [asks] }
  )
  is<number>()(trip)
}

// The reasons of errors are plain data, and say what the core's say.
check<Equal<QuestionRefusal["_tag"], CoreQuestionError.Reason["_tag"]>>()
check<Equal<LogRefusal["_tag"], CoreLog.Reason["_tag"] | "Diverged" | "Stopped" | "NotRetried">>()
const questions = (refusal: CoreQuestionError.Reason): QuestionRefusal => refusal
const logs = (refusal: CoreLog.Reason): LogRefusal => refusal
const contracts = (data: ContractData): { readonly effect: PlainContract["effect"] } => data
export const agreements = [questions, logs, contracts]
