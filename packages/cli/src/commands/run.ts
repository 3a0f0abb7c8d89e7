/**
 * `toolscope run`: checks all input, runs the plan or the program, and prints the report.
 */
import { Contract, Fanout } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { approvalOptions } from "../internal/args/approvals.ts"
import type { RunFlags } from "../internal/args/arguments.ts"
import { checkJournal, type JournalFile } from "../internal/journal/journalFile.ts"
import { type Fault, fault, Refusal } from "../internal/refusal.ts"
import {
  launch,
  openJournal,
  type Options,
  type Result as Ended,
  type Running,
  runToEnd
} from "../internal/run/launch.ts"
import { decodePlan, type IsEarlier, readPlan } from "../internal/run/planFile.ts"
import { decodeProgram } from "../internal/run/programFile.ts"
import { newRunId } from "../internal/run/runId.ts"
import type { Foreign } from "../internal/run/uncaughtErrors.ts"
import { continuesEarlier, openSession, post } from "../internal/sessions/openSession.ts"
import { userName } from "../internal/sessions/user.ts"
import type { Output } from "../internal/terminal/output.ts"
import { loadAll, openAll, type Step } from "../internal/tools/sources.ts"

export const run = (flags: RunFlags, output: Output, foreign: Foreign, options: Options): Promise<number> =>
  launch({ runId: newRunId(), flags, output, foreign, options }, (running) => program(running, flags))

const program = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  flags.remote === undefined ? here(running, flags) : elsewhere(running, flags)

const elsewhere = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const { misplaced, runRemote } = yield* Effect.promise(() => import("../internal/run/remote.ts"))
    const file = yield* Effect.promise(() => readPlan(flags.plan, () => Effect.succeed(false)))
    const journal = yield* journalOf(running, flags)
    const onlyPlans = fault("remove --remote: a server runs only plans, not programs", "BadUsage")
    const faults = [...(file.isProgram ? [onlyPlans] : misplaced(flags)), ...file.faults, ...journal.faults]
    if (faults.length > 0) return yield* new Refusal({ faults })
    return yield* runRemote(running, Result.getOrThrow(file.document) as Schema.Json, journal.value)
  })

const here = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const tracing =
      flags.trace === undefined ? undefined : yield* Effect.promise(() => import("../internal/journal/traceFile.ts"))
    const journal = yield* journalOf(running, flags)
    // without its journal, we cannot tell which session the command means
    const hasSession = journal.faults.length === 0
    const isEarlier: IsEarlier = (plan) => (hasSession ? continuesEarlier(flags, plan) : Effect.succeed(false))
    const [loaded, file, picture] = yield* Effect.all(
      [
        Effect.promise(() => loadAll(flags)),
        Effect.promise(() => readPlan(flags.plan, isEarlier)),
        Effect.promise(async () => tracing?.checkFile(flags.trace!))
      ],
      { concurrency: 3 }
    )
    const faults = [...file.faults, ...loaded.faults, ...journal.faults, ...(picture?.faults ?? [])]
    if (!hasSession) return yield* new Refusal({ faults })
    const refuse = (faults: ReadonlyArray<Fault>) =>
      Effect.flatMap(Effect.result(openSession(flags, undefined)), (session) => {
        const more = Result.isFailure(session) ? session.failure.faults : []
        return new Refusal({ faults: [...faults, ...more] })
      })
    if (faults.length > 0) return yield* refuse(faults)

    const found = (yield* openAll(loaded.value, running.output)).map(({ tool }) => tool)
    const decoded = file.isProgram
      ? decodeProgram(flags.plan, file.text, found)
      : Effect.map(decodePlan(file, found, isEarlier), (plan) => ({ ...plan, tools: found }))
    const { document, plan, settings, tools } = yield* Effect.catch(decoded, refuse)
    // choose the session last, because another process may begin it while the tools open
    const stored = yield* openSession(flags, plan)
    const { id, isContinued } = stored
    yield* post(stored, flags.by ?? userName())
    if (isContinued) {
      const contracts = Object.fromEntries(
        [...found, ...tools].map(({ contract, name }) => [name, Contract.toData(contract)])
      )
      running.scene.continues({
        run: `${id}.1`,
        plan: (document as { readonly plan: Schema.Json }).plan,
        contracts
      })
    }
    const ended = yield* runToEnd(running, {
      start: Fanout.start(plan, { ...settings, ...approvalOptions(flags) }),
      stored,
      tools,
      journal: journal.value,
      // standard input had the plan, so it cannot have answers
      mayAsk: flags.plan !== "-"
    })
    if (tracing === undefined || ended._tag !== "report") return ended
    return { ...ended, unwritten: yield* tracing.writeTrace(flags.trace!, stored.log, id) }
  })

/** Opens and checks the file of `--journal`, and closes it with the scope. */
const journalOf = (
  { output }: Running,
  { journal: path }: RunFlags
): Effect.Effect<Step<JournalFile | undefined>, never, Scope.Scope> =>
  Effect.gen(function* () {
    const { faults, value } = yield* Effect.promise(() => openJournal(path))
    yield* Effect.addFinalizer(() => Effect.promise(async () => value?.close()))
    return { value, faults: value === undefined ? faults : yield* Effect.promise(() => checkJournal(path!, output)) }
  })
