/**
 * Starts a job for each time of a cron expression. One runner gets the alarm for that time (`alarm.ts`).
 *
 * - **The id is the time**, so an alarm that rings twice starts no second job.
 * - **An alarm covers every time until now.** `ClusterCron` sets the next one from the present, and would skip those between.
 * - **Old times wait for a person** (`entries.ts`), who may no longer want them. Only the latest one always starts.
 */
import { recordWait } from "@toolscope/core/internal/shared/inbox"
import { logError, mustBe } from "@toolscope/core/internal/shared/mistakes"
import { readLastRestore } from "@toolscope/core/internal/shared/runners"
import type { LogError } from "@toolscope/core/Log"
import * as Clock from "effect/Clock"
import * as ClusterCron from "effect/cluster/ClusterCron"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import type * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Runner } from "../../Runner.ts"
import { prepareAndCheck, start } from "../caller.ts"
import { type Definition, serviceNameOfProgram } from "../definition.ts"
import { admitRequest } from "../firstRequest.ts"
import { checkIds } from "../ids.ts"
import { untilReachable } from "../inJob.ts"
import { retryWhileLost } from "../send.ts"
import { IsClientOnly, Served } from "../served.ts"
import { findRequest, readJob } from "../storedJob.ts"
import { entityTypeOf, layerAlarm } from "./alarm.ts"
import { idOf, lastBefore, nextAfter, parseCron } from "./cron.ts"
import { reportMissedTimes } from "./entries.ts"

interface Input<I> {
  /**
   * Makes a job's input from its scheduled time. Use nothing but that time, because another runner may call this again.
   */
  readonly input: (time: DateTime.Zoned) => I
}

/**
 * The options of `Program.schedule`. Only a Program without an input can leave `input` out.
 *
 * @since 0.14.0
 */
export type ScheduleOptions<I> = (void extends I ? Partial<Input<I>> : Input<I>) & {
  /**
   * The time zone of the expression: a place such as `"Europe/Oslo"`, or an offset such as `"+02:00"`. Default `"UTC"`.
   * Abbreviations such as `"CET"` and names such as `"Etc/GMT+2"` are refused.
   */
  readonly timeZone?: string
  /**
   * The first part of each job's id. Each schedule needs its own name. Default: the name of the Program.
   */
  readonly name?: string
}

/** After a longer absence of all runners, a quick schedule would flood them. */
const catchUpMillis = 3_600_000

/** A time that is this near might pass between our last look and the moment when the next alarm is set. */
const marginMillis = 100

/** The first time that an alarm for `alarm` starts at `now`: none that is over an hour old, unless it is the latest. */
export const findFirstTime = (cron: Cron.Cron, alarm: number, now: number): number => {
  // a deploy may have changed the expression since the alarm was set
  const first = nextAfter(cron, alarm - 1)
  if (first >= now - catchUpMillis) return first
  const firstRecent = nextAfter(cron, now - catchUpMillis - 1)
  return firstRecent <= now ? firstRecent : Math.max(first, lastBefore(cron, now))
}

const findMistakeInOptions = ({ input, name, timeZone: _, ...others }: Partial<ScheduleOptions<unknown>>) => {
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) return `it has no option "${unknown}". Its options are input, name and timeZone`
  if (name !== undefined && typeof name !== "string") return mustBe("name", "a string", name)
  if (input !== undefined && typeof input !== "function")
    return "input must be a function from the time to the job's input"
  return undefined
}

const leaveToPerson = (program: string, id: string, why: string): Effect.Effect<unknown, LogError, Runner> =>
  Runner.use(({ log }) =>
    recordWait({ serviceName: serviceNameOfProgram(program), log, session: id, tryFor: 0 }, { _tag: "Defect", why })
  )

const mayHaveRunMessage =
  "its time lies before a restore of the log, so it may have run after the backup. Compare it with your own records, and retry it only if it has not"

/** Stores the input of a time that a restored log may have forgotten, and runs nothing. */
const storeForPerson = Effect.fnUntraced(function* <I, A, E>(definition: Definition<I, A, E>, id: string, input: I) {
  const { arrival, job, request } = yield* prepareAndCheck(definition, id, input)
  if (findRequest(job) !== undefined) return
  // first, or a runner that starts would continue this job
  yield* leaveToPerson(definition.name, id, mayHaveRunMessage)
  yield* admitRequest(definition, job, request, arrival)
})

export const layerSchedule = <I, A, E>(
  definition: Definition<I, A, E>,
  expression: string,
  options: Partial<Input<I>> & Pick<ScheduleOptions<void>, "name" | "timeZone"> = {}
): Layer.Layer<never, never, Runner> =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { input, name = definition.name, timeZone = "UTC" } = options
      const refuse = (why: string) => Effect.die(new RangeError(`the schedule "${name}" cannot start: ${why}`))
      const runner = yield* Runner
      const { cluster } = runner
      const mistake = findMistakeInOptions(options)
      if (mistake !== undefined) return yield* refuse(mistake)
      const cron = yield* Effect.catch(Effect.fromResult(parseCron(expression, timeZone)), refuse)
      yield* Effect.catch(checkIds(runner, entityTypeOf(name), idOf(name, 0)), ({ message }) => refuse(message))
      if (Context.get(cluster, IsClientOnly)) return yield* refuse("a runner with clientOnly keeps no schedule")
      const { openSchedules } = Context.get(cluster, Served)
      if (openSchedules.has(name))
        return yield* refuse("another schedule has this name, so give one of them the option name")
      yield* Effect.acquireRelease(
        Effect.sync(() => openSchedules.add(name)),
        () => Effect.sync(() => openSchedules.delete(name))
      )

      const startAt = (millis: number) => {
        const id = idOf(name, millis)
        const startOrStore = Effect.gen(function* () {
          const jobInput = input?.(DateTime.makeZonedUnsafe(millis, { timeZone })) as I
          const mayHaveRun = millis <= (yield* readLastRestore(runner.log))
          yield* mayHaveRun ? storeForPerson(definition, id, jobInput) : start(definition, id, jobInput)
        })
        const tellPerson = (defect: unknown) =>
          Effect.andThen(
            runner.log.incarnation(id),
            leaveToPerson(definition.name, id, `the schedule "${name}" has not started it: ${String(defect)}`)
          )
        return untilReachable(retryWhileLost(id, startOrStore)).pipe(
          Effect.tapDefect(tellPerson),
          Effect.catchDefect(Effect.fail),
          Effect.catch((error) => logError(`toolscope: the schedule "${name}" has not started ${id}: ${String(error)}`))
        )
      }

      const startBetween = Effect.fnUntraced(function* (first: number, last: number) {
        for (let time = nextAfter(cron, first - 1); time <= last; time = nextAfter(cron, time)) yield* startAt(time)
      })

      /** A runner may have started the first of these times just before it died. */
      const reportTimesWithoutJob = Effect.fnUntraced(function* (from: number, last: number) {
        for (let first = from; first <= last; first = nextAfter(cron, first))
          if (findRequest(yield* readJob(runner.log, idOf(name, first))) === undefined)
            return yield* reportMissedTimes(definition.name, name, { first, last })
      })

      const startDueJobs = Effect.gen(function* () {
        const alarm = DateTime.toEpochMillis(yield* ClusterCron.CurrentScheduledTime)
        let time = findFirstTime(cron, alarm, yield* Clock.currentTimeMillis)
        const firstDue = nextAfter(cron, alarm - 1)
        if (time > firstDue)
          yield* untilReachable(retryWhileLost(name, reportTimesWithoutJob(firstDue, lastBefore(cron, time))))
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

      const withRunner = Effect.provideService(Runner, runner)
      return Layer.merge(
        layerAlarm(runner, name, {
          program: definition.name,
          cron,
          onAlarm: startDueJobs.pipe(withRunner, Effect.interruptible),
          startBetween: (first, last) => withRunner(startBetween(first, last))
        }),
        Layer.provide(
          Layer.effectDiscard(Effect.forkScoped(Effect.forever(pollAtNextTime))),
          Layer.succeedContext(cluster)
        )
      )
    })
  )
