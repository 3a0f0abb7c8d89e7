/**
 * The operators of which generated jobs are made. A label with a "?" names a request that an honest run may omit, and `either`
 * marks a value in which honest runs may differ.
 */
import { Session } from "@toolscope/core"
import * as Cache from "effect/Cache"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import * as Option from "effect/Option"
import * as Pool from "effect/Pool"
import * as PubSub from "effect/PubSub"
import * as Queue from "effect/Queue"
import * as Random from "effect/Random"
import * as Request from "effect/Request"
import * as RequestResolver from "effect/RequestResolver"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as TxRef from "effect/TxRef"
import * as World from "./world.ts"
import { Current, io, read, type Work, write } from "./world.ts"

/** One use of an operator. `a` and `b` build its parts, under this label and a suffix. */
export interface Use {
  readonly at: string
  readonly ms: number
  readonly a: (suffix: string) => Work
  readonly b: (suffix: string) => Work
}

/** `timed` uses the clock, `nested` has a log of its own, `handler` runs its part in a call, and `breaks` breaks a rule of the manual. */
export type Trait = "timed" | "nested" | "handler" | "breaks"

export interface Operator {
  readonly parts: 0 | 1 | 2
  /** About how many fan-outs a leaf runs, or how often another operator runs its parts. */
  readonly weight: number
  readonly build: (use: Use) => Work
  readonly trait: Trait | undefined
}

const define =
  (parts: Operator["parts"], weight: number) =>
  (build: Operator["build"], trait?: Trait): Operator => ({ parts, weight, build, trait })

const leaf = define(0, 1)
const heavyLeaf = define(0, 4)
const around = define(1, 1)
const loop = define(1, 3)
const pair = define(2, 1)

const items = [1, 2, 3]
const together = (...all: ReadonlyArray<Work>): Work => Effect.all(all, { concurrency: "unbounded" })
const either = (work: Work): Work => Effect.map(work, (value) => ({ either: value ?? null }))
const item = ({ a }: Use, i: number, mark = "."): Work<[number, unknown]> =>
  Effect.map(a(mark + i), (value) => [i, value])
const sorted = (work: Work<Iterable<[number, unknown]>>): Work =>
  Effect.map(work, (pairs) => [...pairs].sort(([x], [y]) => x - y))

const results = (
  use: Use,
  options?: { readonly concurrency: number; readonly unordered?: boolean },
  mark?: string
): Stream.Stream<[number, unknown], any, any> =>
  Stream.mapEffect(Stream.fromIterable(items), (i) => item(use, i, mark), options)

const saveEach = ({ at }: Use, stream: ReturnType<typeof results>, mark = "."): Work =>
  Stream.runCollect(Stream.tap(stream, ([i]) => write(`${at}${mark}saved${i}`)))

/** Gives `use` an Effect that builds its work with a new number each time. */
const numbered = (work: (number: number) => Work, use: (each: Work) => Work): Work =>
  Effect.suspend(() => {
    let count = 0
    return use(Effect.suspend(() => work(++count)))
  })

const retried = ({ a }: Use, schedule: Schedule.Schedule<unknown>): Work =>
  numbered(
    (n) => Effect.tap(a(`.try${n}`), n < 3 ? Effect.fail("again") : Effect.void),
    (each) => Effect.retry(each, { schedule, while: (error) => error === "again" })
  )

const repeated = ({ a }: Use, schedule: Schedule.Schedule<unknown>): Work =>
  numbered(
    (n) => a(`.round${n}`),
    (each) => Effect.repeat(each, { schedule, times: 2 })
  )

interface Save extends Request.Request<void> {
  readonly _tag: "Save"
  readonly i: number
}
const Save = Request.tagged<Save>("Save")

const batched = (use: Use, delay?: number): Work => {
  const save = Effect.fnUntraced(function* (entries: ReadonlyArray<Request.Entry<Save>>) {
    for (const { request } of entries) yield* write(`${use.at}.saved${request.i}`)
    for (const entry of entries) entry.completeUnsafe(Exit.void)
  })
  const plain = RequestResolver.make<Save>((entries) => save(entries) as Effect.Effect<void>)
  const resolver = delay === undefined ? plain : RequestResolver.setDelay(plain, delay)
  return together(...items.map((i) => Effect.tap(item(use, i), Effect.request(Save({ i }), resolver))))
}

const leaves: Record<string, Operator> = {
  read: leaf(({ at, ms }) => read(at, ms)),
  write: leaf(({ at, ms }) => write(at, ms)),
  mail: leaf(({ at, ms }) => World.mail(at, ms)),
  step: leaf(({ at, ms }) => World.step(at, ms)),
  approval: leaf(({ at, ms }) => World.approvedWrite(at, ms)),
  sleep: leaf(({ ms }) => Effect.as(Effect.sleep(ms), "slept"), "timed"),
  readDown: leaf(({ at, ms }) => World.flakyRead(at, ms)),
  readRetried: leaf(
    ({ at, ms }) => Effect.retry(World.flakyRead(at, ms), Schedule.jittered(Schedule.spaced(ms))),
    "timed"
  ),
  randomInStep: leaf(({ at }) =>
    Effect.flatMap(Session.step(`roll ${at}`, Random.next, { success: Schema.Number }), (roll) =>
      write(at, 2, String(roll))
    )
  ),
  agent: heavyLeaf(({ at, ms }) => World.agent(at, ms, "plain")),
  subAgent: define(0, 6)(({ at, ms }) => World.agent(at, ms, "boss")),
  modelDown: heavyLeaf(({ at, ms }) => World.agent(at, ms, "unlucky"))
}

const control: Record<string, Operator> = {
  seq: pair(({ a, b }) => Effect.all([a(".a"), b(".b")])),
  thenWrite: around(({ a, at }) => Effect.tap(a(".a"), (value) => write(`${at}.then`, 2, JSON.stringify(value)))),
  all: pair(({ a, b }) => together(a(".a"), b(".b"))),
  forEach: loop((use) => Effect.forEach(items, (i) => item(use, i), { concurrency: 2 })),
  failFast: pair(({ a, b }) =>
    together(a("?a"), Effect.andThen(b("?b"), Effect.fail("no"))).pipe(
      Effect.catchIf(
        (error) => error === "no",
        () => Effect.succeed("failed")
      )
    )
  ),
  race: pair(({ a, b }) => either(Effect.race(a("?a"), b("?b")))),
  raceFirst: pair(({ a, b }) => either(Effect.raceFirst(a("?a"), b("?b")))),
  forkJoin: pair(({ a, b }) =>
    Effect.flatMap(Effect.forkChild(a(".a")), (fiber) => Effect.all([b(".b"), Fiber.join(fiber)]))
  ),
  forkInterrupt: pair(({ a, b }) =>
    Effect.flatMap(Effect.forkChild(a("?a")), (fiber) => Effect.tap(b(".b"), Fiber.interrupt(fiber)))
  ),
  forkForget: pair(({ a, b }) => Effect.andThen(Effect.forkChild(a("?a")), b(".b"))),
  fiberSet: loop((use) =>
    FiberSet.make().pipe(
      Effect.flatMap((set) => Effect.forEach(items, (i) => FiberSet.run(set, item(use, i)))),
      Effect.flatMap(Effect.forEach(Fiber.join)),
      Effect.scoped
    )
  ),
  acquireRelease: around(({ a, at, ms }) =>
    Effect.acquireRelease(write(`${at}.open`, ms), (receipt) => Effect.orDie(write(`${at}.close`, 2, receipt))).pipe(
      Effect.andThen(a(".a")),
      Effect.scoped
    )
  ),
  ensuring: pair(({ a, b }) => Effect.ensuring(a(".a"), Effect.orDie(b(".b")))),
  onInterrupt: around(({ a, at }) => Effect.onInterrupt(a(".a"), () => Effect.orDie(write(`${at}?cancel`)))),
  uninterruptible: around(({ a }) => Effect.uninterruptible(a(".a")))
}

const time: Record<string, Operator> = {
  timeout: around(({ a, ms }) => either(Effect.map(Effect.timeoutOption(a("?a"), ms), Option.getOrNull)), "timed"),
  longTimeout: around(({ a }) => Effect.timeout(a(".a"), "2 minutes"), "timed"),
  hedge: loop(({ a, ms }) => either(Effect.raceAll(items.map((i) => Effect.delay(a(`?${i}`), (i - 1) * ms)))), "timed"),
  retry: loop((use) => retried(use, Schedule.exponential(use.ms)), "timed"),
  retryJitter: loop((use) => retried(use, Schedule.jittered(Schedule.exponential(use.ms))), "timed"),
  retryTimeout: loop(
    ({ a, ms }) =>
      numbered(
        (n) => Effect.map(Effect.timeoutOption(a(`?try${n}`), ms), Option.getOrNull),
        (each) => either(Effect.repeat(each, { times: 2, while: (value) => value === null }))
      ),
    "timed"
  ),
  repeat: loop((use) => repeated(use, Schedule.jittered(Schedule.spaced(use.ms))), "timed"),
  repeatFixed: loop((use) => repeated(use, Schedule.fixed(use.ms)), "timed"),
  heartbeat: around(
    ({ a, at, ms }) =>
      numbered(
        (n) => Effect.delay(read(`${at}?beat${n}`, 1), ms + 10),
        (beat) => Effect.scoped(Effect.andThen(Effect.forkScoped(Effect.forever(beat)), a(".a")))
      ),
    "timed"
  ),
  cachedWithTtl: loop(
    ({ a, at, ms }) =>
      numbered(
        (n) => a(`?${n}`),
        (lookUp) =>
          Effect.flatMap(Effect.cachedWithTTL(lookUp, ms + 5), (token) =>
            either(Effect.forEach(items, (i) => Effect.tap(token, read(`${at}.use${i}`, 8))))
          )
      ),
    "timed"
  ),
  resolverDelay: loop((use) => batched(use, use.ms), "timed")
}

const sharing: Record<string, Operator> = {
  queue: loop(
    Effect.fnUntraced(function* (use) {
      const queue = yield* Queue.bounded<number, any>(1)
      const worker = Stream.runCollect(Stream.mapEffect(Stream.fromQueue(queue), (i) => item(use, i)))
      const offers = Effect.andThen(
        Effect.forEach(items, (i) => Queue.offer(queue, i)),
        Queue.end(queue)
      )
      return yield* sorted(Effect.map(together(offers, worker, worker), ([, first, second]) => [...first, ...second]))
    })
  ),
  pubSub: define(
    2,
    3
  )(
    Effect.fnUntraced(function* ({ a, b }: Use) {
      const hub = yield* PubSub.unbounded<number>()
      const subscription = yield* PubSub.subscribe(hub)
      const listen = Effect.forEach([1, 2], () => Effect.flatMap(PubSub.take(subscription), (i) => b(`.heard${i}`)))
      const publish = Effect.forEach([1, 2], (i) => Effect.tap(a(`.${i}`), PubSub.publish(hub, i)))
      return yield* together(listen, publish)
    }, Effect.scoped)
  ),
  deferred: pair(({ a, b }) =>
    Effect.flatMap(Deferred.make<number>(), (done) =>
      together(Effect.andThen(Deferred.await(done), b(".b")), Effect.tap(a(".a"), Deferred.succeed(done, 1)))
    )
  ),
  txRef: pair(({ a, b }) =>
    Effect.flatMap(TxRef.make(false), (isDone) => {
      const done = Effect.tx(Effect.flatMap(TxRef.get(isDone), (is) => (is ? Effect.void : Effect.txRetry)))
      return together(Effect.andThen(done, b(".b")), Effect.tap(a(".a"), Effect.tx(TxRef.set(isDone, true))))
    })
  ),
  semaphore: loop((use) =>
    Effect.flatMap(Semaphore.make(2), (lock) => together(...items.map((i) => lock.withPermit(item(use, i)))))
  ),
  arrivalOrder: loop((use) => {
    const order: Array<number> = []
    const arrive = (i: number) => Effect.tap(item(use, i), () => Effect.sync(() => order.push(i)))
    return Effect.tap(together(...items.map(arrive)), () => write(`${use.at}.order`, 2, order.join()))
  }),
  cache: loop((use) =>
    Effect.flatMap(Cache.make({ capacity: 9, lookup: (i: number) => item(use, i) }), (cache) =>
      Effect.forEach([1, 2, 1, 2], (i) => Cache.get(cache, i), { concurrency: 3 })
    )
  ),
  cached: pair(({ a, b }) =>
    Effect.flatMap(Effect.cached(a(".a")), (once) => together(once, Effect.andThen(b(".b"), once)))
  ),
  resolver: loop((use) => batched(use)),
  pool: loop((use) =>
    numbered(
      (n) => read(`${use.at}?connect${n}`, use.ms),
      (acquire) =>
        Effect.scoped(
          Effect.flatMap(Pool.make({ size: 2, acquire }), (pool) =>
            together(...items.map((i) => Effect.scoped(Effect.andThen(Pool.get(pool), item(use, i)))))
          )
        )
    )
  )
}

const streams: Record<string, Operator> = {
  mapEffect: loop((use) => Stream.runCollect(results(use, { concurrency: 2 }))),
  unordered: loop((use) => sorted(saveEach(use, results(use, { concurrency: 2, unordered: true })))),
  buffer: loop((use) => saveEach(use, Stream.buffer(results(use), { capacity: 1 }))),
  merge: define(
    2,
    2
  )((use) => {
    const first = Stream.mapEffect(Stream.make(1, 2), (i) => item(use, i))
    return sorted(Stream.runCollect(Stream.merge(first, Stream.fromEffect(item({ ...use, a: use.b }, 3)))))
  }),
  take: loop((use) =>
    either(Stream.runCollect(Stream.take(results(use, { concurrency: 3, unordered: true }, "?"), 2)))
  ),
  groupedWithin: loop(
    (use) => saveEach(use, Stream.flattenIterable(Stream.groupedWithin(results(use), 2, use.ms))),
    "timed"
  ),
  switchMap: loop((use) => {
    const ticks = Stream.schedule(Stream.fromIterable(items), Schedule.spaced(use.ms))
    return either(Stream.runCollect(Stream.switchMap(ticks, (i) => Stream.fromEffect(item(use, i, "?")))))
  }, "timed"),
  streamTimeout: loop((use) => either(Stream.runCollect(Stream.timeout(results(use, undefined, "?"), use.ms))), "timed")
}

const enclosures: Record<string, Operator> = {
  nestedRun: around(({ a, at }) => Session.run(a(".a"), { id: at }), "nested"),
  nestedJob: around(({ a, at }) => Session.resumable(a(".a"), at), "nested"),
  sharedJob: around(({ a, at }) => together(Session.resumable(a(".a"), at), Session.resumable(a(".a"), at)), "nested"),
  catchReplaced: around(({ a, at, ms }) => {
    const nested = Session.run(World.takenOver(at, ms), { id: at })
    return either(Effect.all([Effect.catchTag(nested, "LogError", () => Effect.succeed("taken over")), a(".a")]))
  }, "nested"),
  part: around(({ a }) =>
    Effect.scoped(Effect.flatMap(Session.make(), (session) => session.once(a(".a"), { success: Schema.Json })))
  ),
  composite: around(({ a, at }) => World.composite(at, a(".a")), "handler"),
  inStep: around(({ a, at }) => Session.step(`work ${at}`, a(".a"), { success: Schema.Json }), "handler")
}

const chance = (probability: number): Work<boolean> => Current.useSync(({ dice }) => dice.chance(probability))
const hasWritten = (prefix: string): Work<boolean> =>
  Current.useSync(({ ledger }) => ledger.writes.some(({ label }) => label.startsWith(prefix)))

const mistakes: Record<string, Operator> = {
  promise: around(({ a, ms }) => Effect.andThen(io(ms), a(".a")), "breaks"),
  promiseAfter: around(({ a, ms }) => Effect.tap(a(".a"), io(ms)), "breaks"),
  promiseRace: around(({ a, ms }) => either(Effect.raceFirst(a("?a"), Effect.as(io(ms), "aborted"))), "breaks"),
  promiseRetry: around(({ a, ms }) => {
    const query = Effect.flatMap(Effect.andThen(io(ms), chance(0.75)), (isUp) =>
      isUp ? Effect.void : Effect.fail("reset")
    )
    return Effect.andThen(Effect.retry(query, Schedule.spaced(ms)), a(".a"))
  }, "breaks"),
  unorderedQuery: loop((use) => {
    const rows = Effect.map(Effect.andThen(io(2), chance(0.5)), (isReversed) =>
      isReversed ? items.toReversed() : items
    )
    return sorted(Effect.flatMap(rows, (all) => Effect.forEach(all, (i) => item(use, i))))
  }, "breaks"),
  checkFirst: around(({ a, at }) => {
    const once = Effect.flatMap(hasWritten(`${at}.checked`), (has) => (has ? Effect.void : write(`${at}.checked`)))
    return Effect.andThen(Effect.andThen(io(2), once), a(".a"))
  }, "breaks"),
  // its sender repeats a webhook until the job has acted on it
  webhook: around(
    ({ a, at, ms }) =>
      Effect.flatMap(hasWritten(`${at}.`), (has) => Effect.andThen(has ? Effect.never : io(ms), a(".a"))),
    "breaks"
  ),
  random: pair(({ a, b }) => either(Effect.flatMap(Random.nextBoolean, (is) => (is ? a("?a") : b("?b")))), "breaks"),
  clock: pair(
    Effect.fnUntraced(function* ({ a, b, ms }: Use) {
      const start = yield* Clock.currentTimeMillis
      const value = yield* a(".a")
      const hasTime = (yield* Clock.currentTimeMillis) - start < ms + 5
      return hasTime ? [value, yield* b("?b")] : [value]
    }, either),
    "breaks"
  ),
  debounce: loop((use) => either(saveEach(use, Stream.debounce(results(use), use.ms), "?")), "breaks")
}

export const operators: Readonly<Record<string, Operator>> = {
  ...leaves,
  ...control,
  ...time,
  ...sharing,
  ...streams,
  ...enclosures,
  ...mistakes
}
