/**
 * Nobody runs a job again. Its invariant expects the mail, so only an alert can excuse the run.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect, Layer } from "effect"

type Worker = "none" | "alerts" | "silent" | "skips reviews"

const sweep = (form: "program" | "reply", worker: Worker, options: Sweep.FaultOptions = {}) => {
  const abandoned: Array<{ readonly done: string; readonly looseEnds: number }> = []
  const swept = Sweep.everyFault(
    {
      setup: Effect.sync(() => new Set<string>()),
      start: (done, log) => {
        const call = (name: string, approval: "always" | "never") => {
          const handler = () => Effect.sync(() => void done.add(name))
          return Fanout.call(
            Tool.make(name, { contract: Contract.idempotent, handler }),
            {},
            approval === "always" ? { approval } : {}
          )
        }
        const job = Effect.andThen(call("pay", "never"), call("mail", form === "program" ? "always" : "never"))
        const onPerson = worker === "silent" ? undefined : () => Effect.sync(() => done.add("alert"))
        const work = Inbox.work(log, [], { onPerson, review: worker !== "skips reviews" })
        const layer = worker === "none" ? Layer.empty : Layer.effectDiscard(Effect.forkScoped(work))
        return form === "program" ? { program: job, layer } : { reply: Session.resumable(job, "order"), layer }
      },
      invariant: (done, _, { faults, looseEnds }) => {
        if (!faults.some((fault) => fault.startsWith("abandonment"))) return true
        abandoned.push({ done: [...done].join(), looseEnds: looseEnds.length })
        return done.has("mail")
      }
    },
    { traces: false, ...options }
  )
  return Effect.map(swept, (result) => ({ ...result, abandoned }))
}

describe.each(["program", "reply"] as const)("an abandoned %s", (form) => {
  it.effect("passes with an entry in the inbox, and the summary counts it", () =>
    Effect.map(sweep(form, "none"), ({ abandoned, summary }) => {
      const unmailed = abandoned.filter(({ done }) => done === "pay")
      assert.deepInclude(unmailed, { done: "pay", looseEnds: 1 })
      assert.include(summary, `abandoned jobs ${abandoned.length}`)
      assert.include(summary, `except in ${unmailed.length} in which nobody ran the job again`)
    })
  )

  it.effect("reaches the application's onPerson", () =>
    Effect.map(sweep(form, "alerts"), ({ abandoned }) =>
      assert.deepInclude(abandoned, { done: "pay,alert", looseEnds: 1 })
    )
  )

  it.effect.each(["silent", "skips reviews"] as const)("fails with a worker that tells nobody: %s", (worker) =>
    Effect.gen(function* () {
      const { message, only } = yield* Effect.flip(sweep(form, worker))
      assert.match(message, /nobody ran the job again.*check: .*onPerson/s)
      assert.deepStrictEqual((yield* Effect.flip(sweep(form, worker, { only }))).only, only)
    })
  )
})

it.effect("a job is also abandoned after its answer, and never with faults: all", () =>
  Effect.gen(function* () {
    const { abandoned } = yield* sweep("program", "alerts", { only: ["abandonment of the job after answer #1"] })
    assert.deepStrictEqual(abandoned, [{ done: "pay,alert", looseEnds: 1 }])
    assert.isEmpty((yield* sweep("program", "none", { faults: "all" })).abandoned)
  })
)
