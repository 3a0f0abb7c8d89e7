/**
 * Runs a plan in this process: checks all input, opens the tools and the session, and runs to the end.
 */
import { Contract, Fanout, type Tool } from "@toolscope/core"
import { isOnce, onceNeedsLogMessage } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { approvalOptions } from "../args/approvals.ts"
import type { RunFlags } from "../args/arguments.ts"
import { checkJournal, type JournalFile } from "../journal/journalFile.ts"
import { type Fault, fault, Refusal } from "../refusal.ts"
import { continuesEarlier, logSetupHint, openSession, post } from "../sessions/openSession.ts"
import { userName } from "../sessions/user.ts"
import { loadAll, openAll, type Step } from "../tools/sources.ts"
import { openJournal, type Result as Ended, type Running, runToEnd } from "./launch.ts"
import type { Decoded, IsEarlier } from "./planFile.ts"

/** Makes the plan, once the tools are open. */
export type Decode = (
  tools: ReadonlyArray<Tool.Any>
) => Effect.Effect<Decoded & { readonly tools: ReadonlyArray<Tool.Any> }, ReadonlyArray<Fault>>

/** Reads what the command is to run, and finds the faults that need no tools. */
export type Source = (isEarlier: IsEarlier) => Promise<Step<Decode>>

export const runHere = (running: Running, source: Source): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const { flags } = running
    const tracing =
      flags.trace === undefined ? undefined : yield* Effect.promise(() => import("../journal/traceFile.ts"))
    const journal = yield* journalOf(running, flags)
    // without its journal, we cannot tell which session the command means
    const hasSession = journal.faults.length === 0
    const isEarlier: IsEarlier = (plan, behaviour) =>
      hasSession ? continuesEarlier(flags, plan, behaviour) : Effect.succeed(false)
    const [loaded, file, picture] = yield* Effect.all(
      [
        Effect.promise(() => loadAll(flags)),
        Effect.promise(() => source(isEarlier)),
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

    const isAgent = flags.agent !== undefined
    const opened = yield* openAll(loaded.value, running.output, { usesStoredLogins: isAgent })
    const found = opened.map(({ tool }) => tool)
    const { document, plan, settings, tools } = yield* Effect.catch(file.value(found), refuse)
    // choose the session last, because another process may begin it while the tools open
    const stored = yield* openSession(flags, plan)
    // a plan names its calls, but a model may call any tool
    const unstored = isAgent && stored.target === undefined ? found.filter(({ contract }) => isOnce(contract)) : []
    if (unstored.length > 0)
      return yield* new Refusal({
        faults: unstored.map(({ name }) => fault(onceNeedsLogMessage(name, logSetupHint), "BadUsage"))
      })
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
      mayAsk: isAgent || flags.plan !== "-"
    })
    if (tracing === undefined || ended._tag !== "report") return ended
    return { ...ended, unwritten: yield* tracing.writeTrace(flags.trace!, stored.log, id) }
  })

/** Opens and checks the file of `--journal`, and closes it with the scope. */
export const journalOf = (
  { output }: Running,
  { journal: path }: RunFlags
): Effect.Effect<Step<JournalFile | undefined>, never, Scope.Scope> =>
  Effect.gen(function* () {
    const { faults, value } = yield* Effect.promise(() => openJournal(path))
    yield* Effect.addFinalizer(() => Effect.promise(async () => value?.close()))
    return { value, faults: value === undefined ? faults : yield* Effect.promise(() => checkJournal(path!, output)) }
  })
