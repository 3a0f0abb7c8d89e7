/**
 * Toolscope's code mode. Each turn is a program that makes its calls in `Promise.allSettled`. The claims come from the report of `run_code`.
 */
import { CodeMode } from "@toolscope/code"
import { Fanout, Log, Plan, Questions, Report, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Runner from "../Runner.ts"
import { returnedOf, settings, version } from "./shared.ts"
import { answerAll, optionsOf, sessionId, toolOf } from "./tools.ts"

const settledOf = ({ calls }: Runner.Turn): string =>
  `Promise.allSettled([${calls.map(({ tool }) => `tools[${JSON.stringify(tool)}]()`).join(", ")}])`

const planOf = (turn: Runner.Turn, code: string): Plan.Plan<unknown, unknown> =>
  Plan.call(CodeMode.tool(turn.tools.map(toolOf)), { code })

/** A turn calls each tool once. If the program loops, the last call of each tool counts. */
const claimsOf = (turn: Runner.Turn, report: Report.Report, state?: unknown): Runner.Returned => {
  const { calls, questions } = Report.toJson(report)
  const pathOf = (name: string) => `/${turn.calls.find(({ tool }) => tool === name)!.id}`
  const last = new Map(calls[0]!.calls?.map((call) => [call.tool, { ...call, id: pathOf(call.tool) }]))
  const asked = questions.map((question) => ({ ...question, call: pathOf(question.tool) }))
  return returnedOf({ calls: [...last.values()], questions: asked }, state)
}

const play = (turn: Runner.Turn, log: Log.Log): Promise<Runner.Returned> => {
  let report: Effect.Effect<Report.Report> | undefined
  const program = Effect.gen(function* () {
    const handle = yield* Fanout.start(planOf(turn, `await ${settledOf(turn)}`), optionsOf(turn))
    report = handle.report
    turn.signal.addEventListener("abort", () => void Effect.runFork(handle.stop("the caller aborted")))
    return claimsOf(turn, yield* handle.report)
  })
  return Session.run(Effect.scoped(program), { id: sessionId, log }).pipe(
    Effect.catchTag("Suspended", () => Effect.map(report!, (report) => claimsOf(turn, report, log))),
    Effect.provide(Questions.suspend),
    Effect.runPromise
  )
}

export default Runner.make({
  name: "Toolscope (code mode)",
  version,
  settings: `one program for each turn, with Promise.allSettled, under Session.run; an endless loop in the program for the budget; ${settings.replace("all calls are `settled`; ", "")}`,
  can: ["timeout", "retry", "concurrency", "questions", "partialAnswers", "budget", "model"],
  turn: (turn) => play(turn, Log.memory()),
  resume: async (turn, state, answers) => {
    await answerAll(state as Log.Log, answers)
    return play(turn, state as Log.Log)
  },
  loop: (turn) =>
    Effect.gen(function* () {
      const { attempts, millis } = turn.budget!
      const session = yield* Session.make({ budget: { attempts, wallClock: millis } })
      const plan = planOf(turn, `for (;;) await ${settledOf(turn)}`)
      const { message } = yield* Effect.flip(session.fanout(plan, optionsOf(turn)))
      return { ...claimsOf(turn, session.reports().at(-1)!), error: message }
    }).pipe(Effect.scoped, Effect.runPromise)
})
