/**
 * A stuck model makes the same calls in every response, and they succeed.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { Effect, Logger, Schema } from "effect"

const mail = (to = "team") => ({ call: "mail", params: { to } })
const look = { call: "look" }
const wait = { call: "toolscope_wait" }
const times = (count: number, ...calls: Array<ScriptedModel.ScriptedCall>) => Array.from({ length: count }, () => calls)

const play = async (turns: Array<Array<ScriptedModel.ScriptedCall>>, options: object = {}, log = Log.memory()) => {
  const [sent, warnings]: [Array<string>, Array<string>] = [[], []]
  const tools = [
    Tool.make("mail", {
      parameters: Schema.Struct({ to: Schema.String }),
      contract: Contract.request({ holdRepeats: false }),
      handler: ({ to }) => Effect.sync(() => sent.push(to))
    }),
    Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("nothing new") })
  ]
  const end = await Agent.run({ prompt: "Mail the team", tools, ...options }).pipe(
    (job) => Session.run(job, { id: "job" }),
    Effect.provideService(Log.Current, log),
    Effect.provide([
      ScriptedModel.layer([...turns, "Done."]),
      Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
    ]),
    Effect.runPromise
  )
  return { end, sent, warnings: warnings.filter((one) => one.includes("maxEqualTurns")) }
}

it("does not run the response after maxEqualTurns equal ones, whatever the order of its calls", async () => {
  const { end, sent } = await play([...times(3, mail(), look), [look, mail()]], { maxEqualTurns: 3 })
  assert(end._tag === "LoopDetected")
  assert.deepStrictEqual([sent.length, end.calls.map(({ times }) => times)], [3, [3, 3]])
  assert.strictEqual(end.history.content.at(-1)!.role, "tool")
})

it("counts anew after other calls or parameters", async () => {
  const turns = [...times(2, mail()), [mail("ops")], ...times(2, mail()), [look], ...times(2, mail())]
  const { end, sent } = await play(turns, { maxEqualTurns: 2 })
  assert.deepStrictEqual([end._tag, sent.length], ["Answered", 7])
})

it("does not count waits, which do not end a row either", async () => {
  const options = { maxEqualTurns: 2, asyncAfter: "1 minute" }
  assert.strictEqual((await play(times(4, wait), options)).end._tag, "Answered")
  const { end, sent } = await play([[mail()], [wait], [mail()], [wait], [wait, mail()]], options)
  assert.deepStrictEqual([end._tag, sent.length], ["LoopDetected", 2])
})

it.each([
  ["seven equal writes", times(7, mail()), {}, 1],
  ["five in a plan", times(5, { call: "fanout", params: { plan: mail() } }), {}, 1],
  ["four equal writes", times(4, mail()), {}, 0],
  ["equal reads", times(7, look), {}, 0],
  ["no limit on purpose", times(7, mail()), { maxEqualTurns: Infinity }, 0]
])("without a limit, the run goes on, and warns after %s as often as it should", async (_, turns, options, count) => {
  const { end, warnings } = await play(turns, options)
  assert.deepStrictEqual([end._tag, warnings.length], ["Answered", count])
})

it.each([
  [{}, { maxEqualTurns: 2 }, "Answered"],
  [{ maxEqualTurns: 2 }, {}, "LoopDetected"]
])("a job that ran with %o replays alike after a deploy of %o", async (before, after, tag) => {
  const log = Log.memory()
  await play(times(4, mail()), before, log)
  const { end, sent } = await play([], after, log)
  assert.deepStrictEqual([end._tag, sent], [tag, []])
})

it.each([0, 1.5, "3"])("refuses the limit %j", async (maxEqualTurns) => {
  assert.match(await play([], { maxEqualTurns }).then(String, String), /maxEqualTurns must be a whole number/)
})
