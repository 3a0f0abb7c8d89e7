/**
 * Runs random programs of parallel branches, sessions, parts and waits, and kills each after every tick. Each branch must
 * receive its own results, and each effect must keep its idempotency key.
 *
 * `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { play, type Program, type World } from "../job/everyCrash.ts"
import { read, step } from "../job/replays.ts"
import { prng } from "../support.ts"

/** A piece of a program. It gets the session that it may use, if there is one. */
type Piece = (session?: Session.Session) => Program

const keyed = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" })

const inNewSession = (use: (session: Session.Session) => Program): Program =>
  Effect.scoped(
    Effect.flatMap(Session.make({ budget: { calls: 100 } }), (session) =>
      Effect.map(use(session), (value) => [value, session.usage()["calls"]!.used, session.epoch()])
    )
  )

const programOf = (seed: number) => {
  let processes = 0
  return ({ act }: World): Program => {
    const { next, pick } = prng(seed)
    // a nested program takes another time in each process
    const inner = step([3, 40, 0][processes++ % 3]!)
    const nested = Effect.suspend(() => Session.run(inner, { id: "inner", log: Log.memory() }))
    let names = 0

    const leaf = (): Piece => {
      const name = `n${names++}`
      const millis = pick([0, 0, 5, 5, 10, 30])
      const commit = Commit.run((key) => Effect.as(act(`${name} ${key}`), name))
      const work = Plan.effect(Effect.tap(commit, Effect.sleep(millis)), keyed)
      const inSession: Piece = (session) => session?.fanout(work) ?? Fanout.run(work, { runId: name })
      return pick<Piece>([
        () => Fanout.run(work),
        () => Effect.sleep(millis + 1),
        () => Effect.scoped(Effect.flatMap(Fanout.start(work), ({ value }) => value)),
        () => Effect.asVoid(Effect.timeoutOption(Fanout.run(read(Effect.never)), millis + 1)),
        () => Effect.ignore(Fanout.run(work, { concurrency: -1 })),
        () => nested,
        (session) => session?.receive ?? Effect.void,
        inSession,
        inSession
      ])
    }

    const piece = (depth: number): Piece => {
      if (depth === 0 || next() < 0.2) return leaf()
      const [a, b] = [piece(depth - 1), piece(depth - 1)]
      const inSession =
        (use: (session: Session.Session) => Program): Piece =>
        (session) =>
          session === undefined ? inNewSession(use) : use(session)
      return pick<Piece>([
        (session) => Effect.all([a(session), b(session)]),
        (session) => Effect.all([a(session), b()], { concurrency: 2 }),
        (session) => Effect.all([a(), b(session)], { concurrency: 2 }),
        () => inNewSession(a),
        inSession((session) =>
          session.once(
            Effect.map(a(session), (value) => JSON.stringify([value])),
            { success: Schema.String }
          )
        ),
        inSession((session) => Effect.flip(session.once(Effect.flip(a(session)), { success: Schema.Unknown })))
      ])
    }

    return Effect.all([Effect.all([piece(3)(), piece(3)()], { concurrency: 2 }), piece(1)()])
  }
}

const firstSeed = Number(process.env.TOOLSCOPE_FIRST_SEED ?? 0)
const namesOf = (done: ReadonlyArray<string>) => [...new Set(done)].map((one) => one.split(" ")[0]).sort()

for (let seed = firstSeed; seed < firstSeed + Number(process.env.TOOLSCOPE_SEEDS ?? 40); seed++)
  it(`a program gives the same result after any crash, for seed ${seed}`, async () => {
    const expected = await play(programOf(seed))
    assert.isArray(expected.end, String(expected.end))
    for (let ticks = 0, hasCrashed = true; hasCrashed; ticks++) {
      const crashes = ticks % 2 === 1 ? [ticks] : [ticks, (7 * ticks + seed) % 13]
      const played = await play(programOf(seed), crashes)
      const seen = [played.end, namesOf(played.done)]
      assert.deepStrictEqual(
        seen,
        [expected.end, namesOf(expected.done)],
        `crashes after ${crashes.join(" and ")} ticks`
      )
      hasCrashed = played.hasCrashed
    }
  })
