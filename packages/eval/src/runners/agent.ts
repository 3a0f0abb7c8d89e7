/**
 * Toolscope's agent loop. A scripted model requests the calls of a turn. The abort cancels the session.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Log, Report, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Runner from "../Runner.ts"
import { returnedOf, settings, version } from "./shared.ts"
import { answerAll, optionsOf, sessionId, toolOf } from "./tools.ts"

/** A model that requests the calls and ends its answer once it has the results, or with `forEver` requests them again and again. */
const model = ({ calls }: Runner.Turn, forEver: boolean) =>
  ScriptedModel.layer(({ content }, turn) =>
    forEver || !content.some(({ role }) => role === "tool")
      ? calls.map(({ id, tool }) => ({ call: tool, id: forEver ? `${id}.${turn}` : id }))
      : "done"
  )

const settled = (reports: ReadonlyArray<Report.Report>, state?: Log.Log): Runner.Returned => {
  const last = reports.at(-1)
  const found: Runner.Returned = last === undefined ? { claims: [] } : returnedOf(Report.toJson(last), state)
  return { ...found, claims: found.claims.map((claim) => ({ ...claim, call: claim.call.split(".")[0]! })) }
}

const play = (turn: Runner.Turn, log: Log.Log, options: Session.Options = {}, forEver = false) => {
  let reports: Session.Session["reports"] = () => []
  const program = Effect.gen(function* () {
    const session = yield* Session.make(options)
    reports = session.reports
    turn.signal.addEventListener("abort", () => void Effect.runFork(session.cancel("the caller aborted")))
    const tools = turn.tools.map(toolOf)
    const end = yield* Agent.run({
      prompt: "go",
      tools,
      session,
      fanout: optionsOf(turn),
      maxTurns: forEver ? 100 : 20
    })
    return settled(end.reports)
  })
  return Session.run(Effect.scoped(program), { id: sessionId, log }).pipe(
    Effect.catchTag("Suspended", () => Effect.sync(() => settled(reports(), log))),
    Effect.provide(model(turn, forEver)),
    Effect.runPromise
  )
}

const replan: Runner.Runner["replan"] = async (turn, { after, start, stop }) => {
  const callOf = ({ id, tool }: Runner.Call) => ({ call: tool, id })
  const stops = stop.map((call) => ({ call: "toolscope_stop", params: { call } }))
  const script = [turn.calls.map(callOf), [...stops, ...start.map(callOf)], "done"]
  const options = { prompt: "go", tools: turn.tools.map(toolOf), fanout: optionsOf(turn), asyncAfter: after }
  const { reports } = await Effect.runPromise(Effect.provide(Agent.run(options), ScriptedModel.layer(script)))
  return { claims: reports.flatMap((report) => settled([report]).claims) }
}

export default Runner.make({
  name: "Toolscope (agent loop)",
  version,
  settings: `Agent.run under Session.run; session.cancel on abort; Session.answer for answers; asyncAfter to replan; ${settings}`,
  can: ["timeout", "retry", "concurrency", "questions", "partialAnswers", "budget", "model"],
  turn: (turn) => play(turn, Log.memory()),
  resume: async (turn, state, answers) => {
    const log = state as Log.Log
    await answerAll(log, answers)
    return play(turn, log)
  },
  replan,
  loop: (turn) => {
    const { attempts, millis } = turn.budget!
    return play(turn, Log.memory(), { budget: { attempts, wallClock: millis } }, true)
  }
})
