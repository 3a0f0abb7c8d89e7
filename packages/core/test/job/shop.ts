/**
 * Jobs whose processes share a log and a ledger. A process dies at `kill`, and its work outside Effect's clock is `io`.
 */
import { Contract, Fanout, Log, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { wrapLog } from "./process.ts"

export const io = (millis: number) => Effect.promise(() => new Promise<void>((resolve) => setTimeout(resolve, millis)))

export const makeShop = (memory: Log.Log = Log.memory()) => {
  const done: Array<string> = []
  const parameters = Schema.Struct({ what: Schema.String, millis: Schema.Number })
  const Read = Tool.make("read", {
    parameters,
    success: Schema.String,
    contract: Contract.readOnly,
    handler: ({ millis, what }) => Effect.as(io(millis), what)
  })
  const Write = Tool.make("write", {
    parameters,
    success: Schema.String,
    contract: Contract.request(),
    handler: ({ millis, what }) => Effect.suspend(() => (done.push(what), Effect.as(io(millis), what)))
  })
  let die = () => {}

  /** Gives up after half an hour. */
  const inProcess = async (effect: Effect.Effect<unknown, unknown, Log.Current>) => {
    const warnings: Array<string> = []
    const [began, end] = [Date.now(), Promise.withResolvers<void>()]
    let isAlive = true
    die = () => {
      isAlive = false
      end.resolve()
    }
    const log = wrapLog(memory, (opened) => ({
      append: (tick) => {
        if (isAlive) opened.append(tick)
      },
      flush: Effect.suspend(() => (isAlive ? opened.flush : Effect.never))
    }))
    const logger = Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
    const fiber = Effect.runFork(Effect.provide(Effect.provideService(effect, Log.Current, log), logger))
    fiber.addObserver(() => end.resolve())
    const timer = setTimeout(die, 1_800_000)
    await end.promise
    clearTimeout(timer)
    const exit = fiber.pollUnsafe()
    const error: any = exit?._tag === "Failure" ? Cause.squash(exit.cause) : undefined
    const value = exit?._tag === "Success" ? exit.value : undefined
    return { value, error, warnings, seconds: (Date.now() - began) / 1_000 }
  }

  return {
    done,
    memory,
    inProcess,
    Read,
    kill: Effect.suspend(() => (die(), Effect.never)) as Effect.Effect<void>,
    read: (what: string, millis = 10) => Fanout.call(Read, { what, millis }),
    write: (what: string, millis = 10) => Fanout.call(Write, { what, millis })
  }
}
