/**
 * Starts a job for each time of a cron expression. `ClusterCron` is the alarm: one runner gets it, also if it is overdue.
 *
 * - **The id is the time**, so an alarm that rings twice starts no second job.
 * - **An alarm covers every time until now.** `ClusterCron` sets the next one from the present, and would skip those between.
 */
import { logError, logWarning } from "@toolscope/core/internal/shared/mistakes"
import * as Clock from "effect/Clock"
import * as ClusterCron from "effect/cluster/ClusterCron"
import * as Entity from "effect/cluster/Entity"
import * as MessageRetention from "effect/cluster/MessageRetention"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type { ProgramError } from "../ProgramError.ts"
import { Runner } from "../Runner.ts"
import { checkIds } from "./ids.ts"
import { untilReachable } from "./inJob.ts"
import { IsClientOnly, Served } from "./served.ts"

interface Input<I> {
  /** Makes the input of the job for a time. Use nothing but that time, because another runner may ask again. */
  readonly input: (time: DateTime.Zoned) => I
}

/**
 * The options of `Program.schedule`. Only a Program without an input can leave `input` out.
 *
 * @since 0.14.0
 */
export type ScheduleOptions<I> = (void extends I ? Partial<Input<I>> : Input<I>) & {
  /** The zone of the expression, such as `"Europe/Oslo"`. Default `"UTC"`. */
  readonly timeZone?: string
  /** Begins the id of each job. Each schedule needs its own. Default: the name of the Program. */
  readonly name?: string
}

/** After a longer absence of all runners, a quick schedule would flood them. */
const catchUpMillis = 3_600_000

/** A time that is this near might pass between our last look and the moment when the next alarm is set. */
const marginMillis = 100

const nextAfter = (cron: Cron.Cron, millis: number): number => Cron.next(cron, new Date(millis)).getTime()

/** The first time that an alarm for `alarm` starts at `now`: none that is over an hour old, unless it is the latest. */
export const findFirstTime = (cron: Cron.Cron, alarm: number, now: number): number => {
  // a deploy may have changed the expression since the alarm was set
  const first = nextAfter(cron, alarm - 1)
  if (first >= now - catchUpMillis) return first
  const firstRecent = nextAfter(cron, now - catchUpMillis - 1)
  return firstRecent <= now ? firstRecent : Math.max(first, Cron.prev(cron, new Date(now)).getTime())
}

const parseCron = (expression: string, timeZone: string): Result.Result<Cron.Cron, string> => {
  if (typeof expression !== "string")
    return Result.fail(`the expression must be a string, but is ${String(expression)}`)
  if (Option.isNone(DateTime.zoneFromString(timeZone))) return Result.fail(`the time zone "${timeZone}" is unknown`)
  const refuse = (why: string) => `the expression "${expression}" is invalid: ${why}`
  return Result.flatMap(
    Result.mapError(Cron.parse(expression, timeZone), ({ message }) => refuse(message)),
    (cron) => Result.try({ try: () => (Cron.next(cron), cron), catch: () => refuse("no date fits it") })
  )
}

const idOf = (name: string, millis: number): string => `${name}/${new Date(millis).toISOString().replace(".000", "")}`

export const layerSchedule = <I>(
  program: string,
  start: (id: string, input: I) => Effect.Effect<void, ProgramError, Runner>,
  expression: string,
  options: Partial<Input<I>> & Pick<ScheduleOptions<void>, "name" | "timeZone"> = {}
): Layer.Layer<never, never, Runner> =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { input, name = program, timeZone = "UTC" } = options
      const refuse = (why: string) => Effect.die(new RangeError(`the schedule "${name}" cannot start: ${why}`))
      const runner = yield* Runner
      const { cluster } = runner
      const cron = yield* Effect.catch(Effect.fromResult(parseCron(expression, timeZone)), refuse)
      if (input !== undefined && typeof input !== "function")
        return yield* refuse("input must be a function from the time to the job's input")
      const entity = Entity.make(`ClusterCron/toolscope/${name}`, [])
      yield* Effect.catch(checkIds(runner, entity.type, idOf(name, 0)), ({ message }) => refuse(message))
      if (Context.get(cluster, IsClientOnly)) return yield* refuse("a runner with clientOnly keeps no schedule")
      const { schedules } = Context.get(cluster, Served)
      if (schedules.has(name))
        return yield* refuse("another schedule has this name, so give one of them the option name")
      yield* Effect.acquireRelease(
        Effect.sync(() => schedules.add(name)),
        () => Effect.sync(() => schedules.delete(name))
      )

      const startAt = (millis: number) =>
        Effect.suspend(() =>
          untilReachable(start(idOf(name, millis), input?.(DateTime.makeZonedUnsafe(millis, { timeZone })) as I))
        ).pipe(
          Effect.catchDefect(Effect.fail),
          Effect.catch((error) =>
            logError(`toolscope: the schedule "${name}" has not started ${idOf(name, millis)}: ${String(error)}`)
          )
        )

      const startDueJobs = Effect.gen(function* () {
        const alarm = DateTime.toEpochMillis(yield* ClusterCron.CurrentScheduledTime)
        let time = findFirstTime(cron, alarm, yield* Clock.currentTimeMillis)
        if (time > nextAfter(cron, alarm - 1))
          yield* logWarning(
            `toolscope: no runner was up for a long time, so the schedule "${name}" skips its times before ${idOf(name, time)}`
          )
        for (let now; time <= (now = yield* Clock.currentTimeMillis) + marginMillis; time = nextAfter(cron, time)) {
          if (time > now) yield* Effect.sleep(time - now)
          yield* startAt(time)
        }
      })

      // the cluster finds an alarm only at its next poll, which on SQLite may take ten seconds
      const pollAtNextTime = Effect.gen(function* () {
        const now = yield* Clock.currentTimeMillis
        yield* Effect.sleep(Math.min(nextAfter(cron, now) - now + 10, catchUpMillis))
        yield* Context.get(cluster, Sharding).pollStorage
      })

      const execute = startDueJobs.pipe(Effect.provideService(Runner, runner), Effect.interruptible)
      return Layer.mergeAll(
        ClusterCron.make({ name: `toolscope/${name}`, cron, execute, skipIfOlderThan: Duration.days(36_500) }),
        MessageRetention.make({ entity, retention: "1 hour" }),
        Layer.effectDiscard(Effect.forkScoped(Effect.forever(pollAtNextTime)))
      ).pipe(Layer.provide(Layer.succeedContext(cluster)))
    })
  )
