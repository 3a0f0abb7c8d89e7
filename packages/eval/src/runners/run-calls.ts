/**
 * The application's own loop on `effect/ai`, with its own toolkit, under `AiTools.runCalls`. The abort interrupts the loop.
 */
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Log, Plan, Report, type Tool as CoreTool } from "@toolscope/core"
import * as LanguageModel from "effect/ai/LanguageModel"
import * as Prompt from "effect/ai/Prompt"
import * as Tool from "effect/ai/Tool"
import * as Toolkit from "effect/ai/Toolkit"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Cause from "effect/Cause"
import { identity } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Runner from "../Runner.ts"
import { contractOf, retriesOf, returnedOf, settings, version } from "./shared.ts"

/** The application keeps the conversation, and sends it whole with each request. */
interface Talk {
  readonly history: Prompt.Prompt
  readonly log: Log.Log
  /** By the name of the call's tool. */
  readonly claims: ReadonlyMap<string, Runner.Claim>
  readonly questions: ReadonlyArray<Runner.Question>
}

/** A model that requests the calls and ends its answer once it has the results, or with `forEver` requests them again and again. */
const model = ({ calls }: Runner.Turn, forEver: boolean) =>
  ScriptedModel.layer(({ content }, round) =>
    forEver || !content.some(({ role }) => role === "assistant")
      ? calls.map(({ id, tool }) => ({ call: tool, id: `${id}.${round}` }))
      : "done"
  )

/** Two copies of an approval may arrive at the same moment, which only `once` covers. */
const declare = (fixture: Runner.Fixture): Tool.Any => {
  const contract = fixture.asks ? Contract.once(() => fixture.name) : Contract.make(contractOf(fixture))
  return Tool.make(fixture.name, {
    description: fixture.description,
    success: Schema.Struct({ text: Schema.String }),
    failure: Schema.Unknown,
    needsApproval: fixture.asks
  }).annotate(AiTools.Contract, contract)
}

const handle = (fixture: Runner.Fixture) => (params: unknown) =>
  Attempt.tryPromise({ try: (signal) => fixture.execute(params, { signal }), catch: identity })

/** A tool of `effect/ai` has no timeout and no retries, so the plan gives them to its call. */
const planOf =
  ({ tools }: Runner.Turn): NonNullable<AiTools.RunCallsOptions["plan"]> =>
  (calls) => {
    const limited = calls.map(({ name, params, tool }) => {
      const fixture = tools.find((one) => one.name === name)!
      const limits = { ...(fixture.timeout !== undefined && { timeout: fixture.timeout }), ...retriesOf(fixture) }
      const call = Plan.call(tool as CoreTool.Tool<string, unknown, unknown, unknown, never>, params, limits)
      return [name, Plan.settled(call)] as const
    })
    return Plan.all(Object.fromEntries(limited))
  }

const talk = async (turn: Runner.Turn, before: Talk, forEver: boolean): Promise<Runner.Returned> => {
  const { budget, concurrency, drain, signal, tools } = turn
  const toolkit: Toolkit.Toolkit<any> = Toolkit.make(...tools.map(declare))
  const handlers = toolkit.toLayer(Object.fromEntries(tools.map((fixture) => [fixture.name, handle(fixture)])) as never)
  const claims = new Map(before.claims)
  const questions = [...before.questions]
  let { history } = before
  const loop = Effect.gen(function* () {
    for (let round = 0; round < 100; round++) {
      const response = yield* LanguageModel.generateText({
        prompt: history,
        toolkit,
        concurrency: concurrency ?? "unbounded"
      })
      history = Prompt.concat(history, Prompt.fromResponseParts(response.content))
      for (const part of response.content) {
        if (part.type === "tool-result" && Object(part.result).type === "execution-denied")
          claims.set(part.name, { call: part.name, status: "denied" })
        if (part.type !== "tool-approval-request") continue
        const call = response.toolCalls.find(({ id }) => id === part.toolCallId)!.name
        questions.push({ id: part.approvalId, call })
        claims.set(call, { call, status: "waiting" })
      }
      if (response.toolCalls.length === 0 || questions.length > 0) return
    }
  })
  const onReport = (report: Report.Report) =>
    Effect.sync(() => returnedOf(Report.toJson(report)).claims.forEach((claim) => claims.set(claim.call, claim)))
  const answer = loop.pipe(
    AiTools.runCalls({
      plan: planOf(turn),
      onReport,
      drain,
      budget: budget && { attempts: budget.attempts, wallClock: budget.millis }
    }),
    AiTools.conversation("eval"),
    Effect.provide([handlers, model(turn, forEver)]),
    Effect.provideService(Log.Current, before.log)
  )
  const exit = await Effect.runPromiseExit(answer as Effect.Effect<void, unknown>, { signal })
  const state: Talk = { history, log: before.log, claims, questions }
  const hasFailed = Exit.isFailure(exit) && !Cause.hasInterruptsOnly(exit.cause)
  return {
    claims: [...claims.values()],
    questions,
    state,
    error: hasFailed ? String(Cause.squash(exit.cause)) : undefined
  }
}

const begin = (): Talk => ({ history: Prompt.make("go"), log: Log.memory(), claims: new Map(), questions: [] })

export default Runner.make({
  name: "Toolscope (effect/ai loop)",
  version,
  settings: `generateText under AiTools.runCalls and AiTools.conversation, with a log; each handler is Attempt.tryPromise; the abort interrupts the Effect; ${settings}, as needsApproval with Contract.once`,
  can: ["timeout", "retry", "concurrency", "questions", "partialAnswers", "budget", "model"],
  turn: (turn) => talk(turn, begin(), false),
  resume: (turn, state, answers) => {
    const before = state as Talk
    const content = [...answers].map(([approvalId, approved]) =>
      Prompt.toolApprovalResponsePart({ approvalId, approved })
    )
    const history = Prompt.concat(before.history, Prompt.fromMessages([Prompt.toolMessage({ content })]))
    const questions = before.questions.filter(({ id }) => !answers.has(id))
    return talk(turn, { ...before, history, questions }, false)
  },
  loop: (turn) => talk(turn, begin(), true)
})
