/**
 * A job with async calls under every fault.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { call, helper, mailTo, type Step, stop, World } from "../async/world.ts"

describe("under every fault", () => {
  const sweep = async (
    make: (w: World) => readonly [tools: Array<any>, steps: Array<Step>],
    holds: (w: World) => boolean
  ) => {
    const start = (w: World) => {
      const [tools, steps] = make(w)
      return {
        tools,
        program: Agent.make("job", { tools, asyncAfter: "2 seconds" }).run("Go"),
        layer: w.model(...steps)
      }
    }
    const invariant = (w: World, exit: Exit.Exit<unknown, unknown>, { faults }: { faults: ReadonlyArray<string> }) =>
      holds(w) &&
      (Exit.isSuccess(exit) ? w.known.running.size === 0 : faults.some((fault) => /^stop |model/.test(fault)))
    const swept = Sweep.everyFault(
      { setup: Effect.sync(() => new World()), start, invariant },
      { faults: "all", traces: false }
    )
    assert.isAbove((await Effect.runPromise(swept as Effect.Effect<any>)).tried.length, 50)
  }

  it("a job that replans answers, and makes no write twice", () =>
    sweep(
      (w) => [
        [w.read("fast", 1), w.write("old", 50), w.mail(10)],
        [
          [call("fast"), call("old")],
          [stop("old"), mailTo("mail")],
          ({ running }) => (running.size > 0 ? "Soon." : undefined)
        ]
      ],
      (w) => w.count("mail") <= 1 && w.count("old") <= 1
    ))

  it("a running sub-agent does not repeat its caller's write", () =>
    sweep(
      (w) => {
        const Mail = w.mail(1)
        const steps: Array<Step> = [
          [call("helper")],
          ({ running }) => (running.has("helper") ? [mailTo("own")] : undefined)
        ]
        return [[Mail, helper([Mail], 20, [mailTo("inner")])], steps]
      },
      (w) => w.count("mail") <= 1
    ))
})
