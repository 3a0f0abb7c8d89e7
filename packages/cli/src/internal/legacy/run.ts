/**
 * `toolscope run --snapshot FILE`: runs a plan without a log.
 */
import { Fanout } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { approvalOptions } from "../args/approvals.ts"
import type { RunFlags } from "../args/arguments.ts"
import { type Fault, fault, Refusal } from "../refusal.ts"
import { launch, type Options, type Running } from "../run/launch.ts"
import { decodePlan, readPlan } from "../run/planFile.ts"
import { newRunId } from "../run/runId.ts"
import type { Foreign } from "../run/uncaughtErrors.ts"
import type { Output } from "../terminal/output.ts"
import { loadAll, openAll } from "../tools/sources.ts"
import { finish, journalOf, withKey } from "./finish.ts"
import { checkTarget } from "./snapshotFile.ts"

export const run = (flags: RunFlags, output: Output, foreign: Foreign, options: Options): Promise<number> =>
  launch({ runId: newRunId(), flags, output, foreign, options }, (running) => withKey(program(running)))

const isEarlier = () => Effect.succeed(false)

const program = (running: Running) =>
  Effect.gen(function* () {
    const { flags, output, runId } = running
    const target = flags.snapshot!
    const journal = yield* journalOf(running)
    const [loaded, file] = yield* Effect.promise(() => Promise.all([loadAll(flags), readPlan(flags.plan, isEarlier)]))
    const faults = [...conflicts(flags), ...file.faults, ...loaded.faults, ...journal.faults, ...checkTarget(target)]
    if (faults.length > 0) return yield* new Refusal({ faults })
    const tools = (yield* openAll(loaded.value, output)).map(({ tool }) => tool)
    const refuse = (faults: ReadonlyArray<Fault>) => new Refusal({ faults })
    const { plan, settings } = yield* Effect.mapError(decodePlan(file, tools, isEarlier), refuse)
    const started = Fanout.start(plan, { ...settings, ...approvalOptions(flags), runId })
    const start = Effect.mapError(started, ({ faults }) => refuse(faults))
    return yield* finish(running, { start, journal: journal.value, past: [], target })
  })

/** A run with both a snapshot and a log could be continued twice. */
const conflicts = ({ answer, deny, log, remote, session, takeOver, trace }: RunFlags): ReadonlyArray<Fault> =>
  Object.entries({ log, session, remote, trace, answer: answer[0], deny: deny[0], "take-over": takeOver || undefined })
    .filter(([, value]) => value !== undefined)
    .map(([name]) => fault(`--snapshot runs the plan without a log, so it cannot be used with --${name}`, "BadUsage"))
