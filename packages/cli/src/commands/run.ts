/**
 * `toolscope run`: checks all input, runs the plan or the program, and prints the report.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { RunFlags } from "../internal/args/arguments.ts"
import { fault, Refusal } from "../internal/refusal.ts"
import { journalOf, runHere, type Source } from "../internal/run/here.ts"
import { launch, type Options, type Result as Ended, type Running } from "../internal/run/launch.ts"
import { decodePlan, readPlan } from "../internal/run/planFile.ts"
import { decodeProgram } from "../internal/run/programFile.ts"
import { newRunId } from "../internal/run/runId.ts"
import type { Foreign } from "../internal/run/uncaughtErrors.ts"
import type { Output } from "../internal/terminal/output.ts"

export const run = (flags: RunFlags, output: Output, foreign: Foreign, options: Options): Promise<number> =>
  launch({ runId: newRunId(), flags, output, foreign, options }, (running) => program(running, flags))

const program = (running: Running, flags: RunFlags): Effect.Effect<Ended, Refusal, Scope.Scope> =>
  flags.remote === undefined ? runHere(running, fileOf(flags)) : elsewhere(running, flags)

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

const fileOf =
  ({ plan: path }: RunFlags): Source =>
  async (isEarlier) => {
    const file = await readPlan(path, isEarlier)
    return {
      faults: file.faults,
      value: (tools) =>
        file.isProgram
          ? decodeProgram(path, file.text, tools)
          : Effect.map(decodePlan(file, tools, isEarlier), (plan) => ({ ...plan, tools }))
    }
  }
