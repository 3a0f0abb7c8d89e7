/**
 * `toolscope run`: checks all input, runs the plan, and prints the report.
 */
import { Contract, Fanout, PlanDocument } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { readFile } from "node:fs/promises"
import { buffer } from "node:stream/consumers"
import type { RunFlags } from "../internal/arguments.ts"
import type { Foreign } from "../internal/foreign.ts"
import { launch, openJournal, type Options, type Result as Ended, type Running, runToEnd } from "../internal/launch.ts"
import type { Output } from "../internal/output.ts"
import { describe, type Fault, fault, Refusal } from "../internal/refusal.ts"
import { newRunId } from "../internal/runId.ts"
import { openSession, post } from "../internal/session.ts"
import { loadAll, openAll, type Step } from "../internal/sources.ts"
import { decodeText } from "../internal/textFile.ts"
import { userName } from "../internal/user.ts"

export const run = (flags: RunFlags, output: Output, foreign: Foreign, options: Options): Promise<number> =>
  launch({ runId: newRunId(), flags, output, foreign, options }, (running) => program(running, flags))

const program = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  flags.remote === undefined ? here(running, flags) : elsewhere(running, flags)

const elsewhere = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const { misplaced, runRemote } = yield* Effect.promise(() => import("../internal/remote.ts"))
    const document = yield* Effect.promise(() => readPlan(flags.plan))
    const journal = yield* Effect.promise(() => openJournal(flags.journal))
    yield* Effect.addFinalizer(() => Effect.promise(async () => journal.value?.close()))
    const faults = [...misplaced(flags), ...document.faults, ...journal.faults]
    if (faults.length > 0) return yield* new Refusal({ faults })
    return yield* runRemote(running, document.value as Schema.Json, journal.value)
  })

const here = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const tracing =
      flags.trace === undefined ? undefined : yield* Effect.promise(() => import("../internal/traceFile.ts"))
    const [loaded, document, journal, picture] = yield* Effect.all(
      [
        Effect.promise(() => loadAll(flags)),
        Effect.promise(() => readPlan(flags.plan)),
        Effect.promise(() => openJournal(flags.journal)),
        Effect.promise(async () => tracing?.checkFile(flags.trace!))
      ],
      { concurrency: 4 }
    )
    yield* Effect.addFinalizer(() => Effect.promise(async () => journal.value?.close()))
    const faults = [...document.faults, ...loaded.faults, ...journal.faults, ...(picture?.faults ?? [])]
    const refuse = (faults: ReadonlyArray<Fault>) =>
      Effect.flatMap(Effect.result(openSession(flags, undefined)), (session) => {
        const more = Result.isFailure(session) ? session.failure.faults : []
        return new Refusal({ faults: [...faults, ...more] })
      })
    if (faults.length > 0) return yield* refuse(faults)

    const tools = (yield* openAll(loaded.value, running.output)).map(({ tool }) => tool)
    const { plan, settings } = yield* Effect.catch(PlanDocument.decode(document.value, tools), ({ faults }) =>
      refuse(faults)
    )
    // choose the session last, because another process may begin it while the tools open
    const stored = yield* openSession(flags, plan)
    const { id, isContinued } = stored
    yield* post(stored, flags.by ?? userName())
    if (isContinued) {
      const contracts = Object.fromEntries(tools.map(({ contract, name }) => [name, Contract.toData(contract)]))
      running.scene.continues({
        run: `${id}.1`,
        plan: (document.value as { readonly plan: Schema.Json }).plan,
        contracts
      })
    }
    const approval = flags.approve === undefined ? {} : { approval: flags.approve }
    const ended = yield* runToEnd(running, {
      start: Fanout.start(plan, { ...settings, ...approval }),
      stored,
      tools,
      journal: journal.value,
      // standard input had the plan, so it cannot have answers
      mayAsk: flags.plan !== "-"
    })
    if (tracing === undefined || ended._tag !== "report") return ended
    return { ...ended, unwritten: yield* tracing.writeTrace(flags.trace!, stored.log, id) }
  })

const readPlan = async (path: string): Promise<Step<unknown>> => {
  const name = path === "-" ? "the plan on standard input" : `the plan ${path}`
  const wrong = (message: string, tag: Fault["_tag"]) => ({ value: undefined, faults: [fault(message, tag)] })
  let text: string
  try {
    text = decodeText(await (path === "-" ? buffer(process.stdin) : readFile(path)))
  } catch (error) {
    return wrong(`${name} cannot be read: ${describe(error)}`, "BadFile")
  }
  try {
    return { value: JSON.parse(text), faults: [] }
  } catch (error) {
    return wrong(`${name} is not valid JSON: ${describe(error)}`, "BadJson")
  }
}
