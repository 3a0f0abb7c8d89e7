/**
 * Random jobs with async calls, each handed over at random moments.
 */
import { assert, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { call, helper, stop, wait, World } from "./world.ts"

const pick = <A>(...all: ReadonlyArray<A>): A => all[Math.floor(Math.random() * all.length)]!

const play = async () => {
  const [w, log] = [new World(), Log.memory()]
  const names: Array<string> = []
  const tools: Array<any> = []
  const work = () => {
    const [name, seconds, resource] = [`t${names.length}`, pick(0, 1, 2, 2.5, 3, 7, 20), pick(undefined, "file")]
    const makeWrite = (name: string) => w.write(name, seconds, resource ? { resource } : {})
    const makeHelper = () => helper([makeWrite(`in_${name}`)], pick(0, 3), [call(`in_${name}`)], name)
    names.push(name)
    tools.push(
      pick(
        () => w.read(name, seconds, resource),
        () => makeWrite(name),
        () => w.broken(name, seconds),
        makeHelper
      )()
    )
    return call(name, name, pick({}, {}, {}, { toolscope_policy: "essential" }, { toolscope_policy: "advisory" }))
  }
  const steps = [0, 1, 2, 3].map((turn) => {
    const waiting = () => [wait(`w${turn}`, pick({}, { all: true }, { seconds: 2 }))]
    const stopping = () => [{ ...stop(pick(...names)), id: `s${turn}` }, work()]
    return turn === 0 ? [work(), work()] : pick(() => [work(), work()], waiting, stopping)()
  })
  const options = { asyncAfter: pick(0, 2_000), fanout: { concurrency: pick(1, 2, 8) }, maxTurns: 30 }
  const agent = Session.resumable(w.agent(tools, steps, options), "job")
  const job = Effect.provideService(agent, Log.Current, log)
  for (const _ of [1, 2]) await Effect.runPromise(Effect.timeoutOption(job, Math.random() * 12_000))
  const end = await Effect.runPromise(job)
  const writes = w.ledger.filter((line) => !line.endsWith("reads"))
  const context = JSON.stringify({ steps, options, ledger: w.ledger })
  assert.deepStrictEqual([end._tag, w.open, w.known.running.size], ["Answered", 0, 0], context)
  assert.deepStrictEqual(writes, [...new Set(writes)], context)
  assert.deepStrictEqual((await Effect.runPromise(job)).history, end.history, context)
}

it.each(Array.from({ length: Number(process.env["TOOLSCOPE_SEEDS"] ?? 6) }, (_, seed) => seed))(
  "job %i answers, makes no write twice, and replays the same conversation",
  play
)
