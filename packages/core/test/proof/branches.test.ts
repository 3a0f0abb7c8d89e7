/**
 * Random concurrent code runs as a program and as a handler. It is deterministic apart from how long its requests and
 * its log take. Wherever its process dies, each request must get its own result and take effect once.
 *
 * `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { MaxOpsBeforeYield } from "effect/Scheduler"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { setImmediate } from "node:timers/promises"
import { dyingLog, runProcess, wrapLog } from "../job/process.ts"
import { prng } from "../support.ts"

type Random = ReturnType<typeof prng>
type Owner = "program" | "handler"
type Task = Effect.Effect<unknown, unknown>

const keyed = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" })
const inCall = (task: Task): Task => Fanout.run(Plan.effect(task, keyed))

/** Waits for some turns of the event loop, unseen by Effect's scheduler. */
const latency = (random: Random): Effect.Effect<void> =>
  Effect.suspend(() => {
    const turns = [0, 0, 1, 3, 9, 25][random.int(6)]!
    return Effect.replicateEffect(
      Effect.promise(() => setImmediate()),
      turns,
      { discard: true }
    )
  })

/** The ways in which code can combine two tasks. */
const combinators: Record<string, (a: Task, b: Task) => Task> = {
  sequence: (a, b) => Effect.andThen(a, b),
  parallel: (a, b) => Effect.all([a, b], { concurrency: 2 }),
  fork: (a, b) => Effect.flatMap(Effect.forkChild(a), (fiber) => Effect.andThen(b, Fiber.join(fiber))),
  semaphore: (a, b) =>
    Effect.flatMap(Semaphore.make(1), (lock) =>
      Effect.all([lock.withPermit(a), lock.withPermit(b)], { concurrency: 2 })
    ),
  deferred: (a, b) =>
    Effect.flatMap(Deferred.make<void>(), (done) => {
      const first = Effect.andThen(a, Deferred.succeed(done, undefined))
      return Effect.all([Effect.andThen(Deferred.await(done), b), first], { concurrency: 2 })
    }),
  stream: (a, b) => Stream.runDrain(Stream.mapEffect(Stream.make(a, b), (task) => task, { concurrency: 2 })),
  merge: (a, b) => Stream.runDrain(Stream.merge(Stream.fromEffect(a), Stream.fromEffect(b)))
}

/** The state that outlives a process. */
interface World {
  readonly timing: Random
  /** The name of each commit, by its key. */
  readonly changes: Map<string, string>
  readonly faults: Array<string>
}

/** Draws the same code for every process. Also returns the names of its commits, and its shape for failure messages. */
const codeOf = (seed: number, owner: Owner, { changes, faults, timing }: World, isAlive: () => boolean) => {
  const random = prng(seed)
  const commits: Array<string> = []
  const own = owner === "program" ? inCall : (task: Task) => task
  const commit = (name: string): Task => {
    commits.push(name)
    return Commit.run((key) => {
      if (!isAlive()) return Effect.never
      if (!changes.has(key)) changes.set(key, name)
      return Effect.as(latency(timing), changes.get(key))
    })
  }
  const hanging = Fanout.run(Plan.effect(Effect.never, Contract.readOnly))
  const requests: Record<string, (name: string) => Task> = {
    commit: (name) => own(commit(name)),
    child: (name) => inCall(commit(name)),
    step: (name) => Session.step(`step ${name}`, Effect.as(latency(timing), name), { success: Schema.String }),
    question: (name) => own(Question.ask({ prompt: name, schema: Schema.String })),
    pause: (name) => Effect.as(Effect.sleep(1 + random.int(3)), name),
    timeout: (name) => Effect.as(Effect.timeoutOption(hanging, 1 + random.int(3)), name)
  }
  // the log stores no pauses of a handler
  const kinds = [
    "commit",
    "commit",
    "commit",
    "child",
    "step",
    "question",
    ...(owner === "program" ? ["pause", "timeout"] : [])
  ]
  const draw = (depth: number, name: string): readonly [task: Task, shape: string] => {
    if (depth > 0 && random.int(6) > 0) {
      const [how, combine] = random.pick(Object.entries(combinators))
      const [a, b] = [draw(depth - 1, `${name}0`), draw(depth - 1, `${name}1`)]
      return [combine(a[0], b[0]), `${how}(${a[1]}, ${b[1]})`]
    }
    const kind = random.pick(kinds)
    const [operations, yields] = [random.int(3) * random.int(300), random.int(3) === 0 ? random.int(12) : 0]
    const task = Effect.replicateEffect(
      Effect.sync(() => {}),
      operations,
      { discard: true }
    ).pipe(
      Effect.andThen(Effect.replicateEffect(Effect.yieldNow, yields)),
      Effect.andThen(requests[kind]!(name)),
      Effect.map((result) => result === name || faults.push(`${name} got ${String(result)}`))
    )
    return [task, `${kind} ${name}`]
  }
  const [task, shape] = draw(4, "t")
  return { code: owner === "program" ? task : inCall(task), commits, shape }
}

/** Runs the code to its end. The first three processes may die, and every question gets its prompt as the answer. */
const play = async (seed: number, owner: Owner): Promise<void> => {
  const world: World = { timing: prng(seed + 1_000_000), changes: new Map(), faults: [] }
  const { changes, faults, timing } = world
  const [memory, asked] = [Log.memory(), new Set<string>()]
  for (let lives = 0; ; lives++) {
    const { isAlive, log: dying } = dyingLog(memory, lives < 3 ? timing.int(40) : Infinity)
    const isSlow = timing.int(2) === 0
    const log = wrapLog(dying, ({ flush }) => (isSlow ? { flush: Effect.andThen(latency(timing), flush) } : {}))
    const { code, commits, shape } = codeOf(seed, owner, world, isAlive)
    const run = Session.run(Effect.orDie(code), { id: "s", log }).pipe(
      Effect.as([]),
      Effect.catchTag("Suspended", ({ questions }) => Effect.succeed(questions)),
      Effect.provideService(MaxOpsBeforeYield, 128)
    )
    // give requests time to end, or the replay would lose its patience
    const { exit } = await runProcess(run, isAlive, 50)
    if (!isAlive()) continue
    const at = `seed ${seed}: ${shape}`
    assert(exit?._tag === "Success", `${at}: ${String(exit)}`)
    if (exit.value.length === 0)
      return assert.deepStrictEqual([faults, [...changes.values()].sort()], [[], commits], at)
    for (const { id, prompt } of exit.value) {
      if (asked.has(prompt)) faults.push(`${prompt} was asked again`)
      asked.add(prompt)
      Effect.runSync(Session.answer(memory, "s", id, prompt))
    }
  }
}

const firstSeed = Number(process.env.TOOLSCOPE_FIRST_SEED ?? 0)

for (const owner of ["program", "handler"] as const)
  it(`the requests of a ${owner} get their own results and take effect once, however its branches interleave`, async () => {
    for (let seed = firstSeed; seed < firstSeed + Number(process.env.TOOLSCOPE_SEEDS ?? 300); seed++)
      await play(seed, owner)
  })
