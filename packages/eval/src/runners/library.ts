/**
 * Toolscope's Effect API. Each turn is a fan-out with a handle, in which every call is settled on its own. The tools are promise tools.
 */
import { Fanout, Log, Plan, PlanDocument, Questions, Report, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Runner from "../Runner.ts"
import { returnedOf, settings, version } from "./shared.ts"
import { answerAll, optionsOf, sessionId, toolOf } from "./tools.ts"

const planOf = ({ calls, tools }: Runner.Turn): Plan.Plan<unknown, unknown> =>
  Plan.all(
    Object.fromEntries(
      calls.map(({ id, tool }) => [id, Plan.settled(Plan.call(toolOf(tools.find(({ name }) => name === tool)!)))])
    )
  )

/** Runs the fan-out of a turn in a session with this log. An abort of the signal stops it. */
const play = (turn: Runner.Turn, log: Log.Log): Promise<Runner.Returned> => {
  let report: Effect.Effect<Report.Report> | undefined
  const program = Effect.gen(function* () {
    const handle = yield* Fanout.start(planOf(turn), optionsOf(turn))
    report = handle.report
    turn.signal.addEventListener("abort", () => void Effect.runFork(handle.stop("the caller aborted")))
    return returnedOf(Report.toJson(yield* handle.report))
  })
  return Session.run(Effect.scoped(program), { id: sessionId, log }).pipe(
    Effect.catchTag("Suspended", () => Effect.map(report!, (report) => returnedOf(Report.toJson(report), log))),
    Effect.provide(Questions.suspend),
    Effect.runPromise
  )
}

export default Runner.make({
  name: "Toolscope (Effect)",
  version,
  settings: `Fanout.start under Session.run; handle.stop on abort; Session.answer for answers; a session for the budget; ${settings}`,
  can: ["timeout", "retry", "concurrency", "questions", "partialAnswers", "budget"],
  turn: (turn) => play(turn, Log.memory()),
  resume: async (turn, state, answers) => {
    const log = state as Log.Log
    await answerAll(log, answers)
    return play(turn, log)
  },
  mcp: (turn, url) =>
    Effect.gen(function* () {
      // only this scenario needs the client, which is slow to load
      const { McpTools } = yield* Effect.promise(() => import("@toolscope/mcp"))
      const tools = yield* McpTools.connect({ mcpServers: { eval: { url } } })
      const all = turn.calls.map(({ id, tool }) => ({ id, settled: { call: `eval__${tool}` } }))
      const { plan } = yield* PlanDocument.decode({ toolscope: 1, plan: { all } }, tools)
      const handle = yield* Fanout.start(plan, optionsOf(turn))
      turn.signal.addEventListener("abort", () => void Effect.runFork(handle.stop("the caller aborted")))
      return returnedOf(Report.toJson(yield* handle.report))
    }).pipe(Effect.scoped, Effect.runPromise),
  shell: (turn, commands) =>
    Effect.gen(function* () {
      const Shell = yield* Effect.promise(() => import("@toolscope/node/Shell"))
      const calls = turn.calls.map(({ id }) => {
        const call = Plan.call(Shell.tool(id, { resource: id }), { command: commands[id]! })
        return [id, Plan.settled(call)] as const
      })
      const handle = yield* Fanout.start(Plan.all(Object.fromEntries(calls)), {
        ...optionsOf(turn),
        signal: turn.signal
      })
      return returnedOf(Report.toJson(yield* handle.report))
    }).pipe(Effect.scoped, Effect.runPromise),
  loop: (turn) =>
    Effect.gen(function* () {
      const { attempts, millis } = turn.budget!
      const session = yield* Session.make({ budget: { attempts, wallClock: millis } })
      const fanout = Effect.catchTag(session.fanout(planOf(turn), optionsOf(turn)), "FanoutError", () => Effect.void)
      const { message } = yield* Effect.flip(Effect.forever(fanout))
      const last = session.reports().at(-1)
      return { ...(last === undefined ? { claims: [] } : returnedOf(Report.toJson(last))), error: message }
    }).pipe(Effect.scoped, Effect.runPromise)
})
