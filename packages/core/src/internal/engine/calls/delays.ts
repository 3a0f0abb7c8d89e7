/** Makes a wait for a write in flight visible: to the journal, the report, the timeouts, and a test whose clock stands still. */
import { Console } from "effect/Console"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { RunEvent } from "../../../Format.ts"
import { warnOnce } from "../../data/mistakes.ts"
import type { CallSpec } from "../../plan/node.ts"
import { Harness } from "../../run/harness.ts"
import { LandingWaits } from "../state/landingWaits.ts"
import type { Engine, LiveRun } from "../state/liveRun.ts"
import type { RunContext } from "../state/runContext.ts"
import { postponeTimeout } from "./timeouts.ts"

type Delay = Pick<Extract<RunEvent, { readonly type: "call.delayed" }>, "before" | "key" | "tool" | "until">

export const nowOf = (engine: Engine): number => engine.clock.currentTimeMillisUnsafe()

/** Uses the engine's clock, because that of a job stores every sleep. */
export const sleepOn = (engine: Engine, millis: number): Effect.Effect<void> =>
  engine.clock.sleep(Duration.millis(millis))

/** The real milliseconds after which a `TestClock` that has not moved counts as forgotten. */
const testClockPatienceMillis = 1_000

/** Returns the function that ends the watch. */
const watchTestClock = (
  context: RunContext,
  engine: Engine,
  spec: CallSpec,
  { tool, until }: Delay
): (() => void) | undefined => {
  // a sweep advances its own clock, and would count this timer as the program's
  if (!("adjust" in engine.clock) || Context.get(context.services, Harness) !== undefined) return undefined
  let lastReading = nowOf(engine)
  const timer = setInterval(() => {
    const now = nowOf(engine)
    if (now !== lastReading) return void (lastReading = now)
    clearInterval(timer)
    warnOnce(
      `"${spec.tool.name}" waits ${until - now} ms for a write of "${tool}" whose answer was lost, but the TestClock stands still: ` +
        "adjust the clock, or provide Contract.DefaultLandsWithin with 0",
      // a test's console prints nothing
      { services: Context.omit(Console)(context.services) }
    )
  }, testClockPatienceMillis)
  return () => clearInterval(timer)
}

/** Runs `wait` as a delay of this call, which counts against no `timeout`: neither its own nor that of a call around it. */
export const whileDelayed = (
  live: LiveRun,
  spec: CallSpec,
  delay: Delay,
  wait: Effect.Effect<void>
): Effect.Effect<void> =>
  Effect.suspend(() => {
    const { caller, context, engine } = live
    live.recorder.writeNow({ type: "call.delayed", call: spec.id, ...delay })
    const endWatch = watchTestClock(context, engine, spec, delay)
    // the attempts of a call are over before its undo
    const waits = delay.before === "undo" ? undefined : (live.landingWaits ??= new LandingWaits())
    const endWait = waits?.begin(spec.index, delay.tool, nowOf(engine))
    const end = () => {
      endWatch?.()
      endWait?.(nowOf(engine))
      if (caller !== undefined && waits !== undefined) postponeTimeout(caller.live, caller.callingAttempt)
    }
    return Effect.ensuring(wait, Effect.sync(end))
  })
