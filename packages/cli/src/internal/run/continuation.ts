/**
 * Keeps a run that can continue, and makes the line that continues it.
 */
import type { Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { isSuccess, succeed } from "effect/Result"
import { toolCallsIn } from "../agent/agentReport.ts"
import type { RunFlags } from "../args/arguments.ts"
import { defaultLog } from "../sessions/logs.ts"
import { store, type Stored } from "../sessions/openSession.ts"
import { runLine } from "../terminal/commandLine.ts"
import type { Suspension } from "./suspension.ts"

/** Writes a session that was in memory into a log, because only a log can continue it. */
const keep = (stored: Stored): ReturnType<typeof store> =>
  stored.target === undefined ? store(stored) : Effect.succeed(succeed(stored.target))

const unlessDefault = (log: string): string | undefined => (log === defaultLog() ? undefined : log)

/** A new run would repeat the calls that have run, so we keep a session that has any. */
export const retryOf = (stored: Stored, report: Report.Json, flags: RunFlags): Effect.Effect<string | undefined> =>
  toolCallsIn(report).length === 0
    ? Effect.undefined
    : Effect.map(keep(stored), (kept) =>
        isSuccess(kept) ? runLine(flags, stored.id, unlessDefault(kept.success)) : undefined
      )

export const suspensionOf = (
  stored: Stored,
  questions: Suspension["questions"],
  flags: RunFlags
): Effect.Effect<Suspension> =>
  Effect.gen(function* () {
    const written = yield* keep(stored)
    const answered = Object.keys(stored.replies.answers)
    const log = isSuccess(written) ? unlessDefault(written.success) : undefined
    const first = questions[0]?.id ?? "ID"
    return {
      questions,
      refused: questions.filter(({ id }) => answered.includes(id)),
      next: isSuccess(written) ? runLine(flags, stored.id, log, "--answer", `${first}=ANSWER`) : undefined,
      problems: isSuccess(written) ? [] : written.failure
    }
  })
