/**
 * Finds the user's lines for the report on a `Program`. That needs a stack trace for each Effect, so only a repeat of the
 * failed trial watches them. Code that runs no Effect of its own, such as a tool of promises, has no line.
 */
import { enclosingJob } from "@toolscope/core/internal/shared/aroundFiber"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { OnLine, watchingLines } from "../race/lines.ts"
import { OnOrigin, watchingOrigins } from "../race/origins.ts"
import { readCodeAt, showLine } from "../race/report/locations.ts"
import { CurrentWork } from "./realTime.ts"
import { runTrial, type Settings, type Subject } from "./runTrial.ts"
import type { Trial } from "./trial.ts"

/** Each line is `path:line:column`. */
export interface UserLines {
  /** The first line of each handler, step, undo and probe, by its label. */
  readonly byWork: Map<string, string>
  /** The last `yield*` that the code of a diverged job has reached. */
  divergedAt?: string
}

export const findUserLines = Effect.fnUntraced(function* (
  subject: Subject,
  failed: Trial,
  settings: Settings
): Effect.fn.Return<UserLines> {
  const tag = failed.finding?._tag
  const noLines: UserLines = { byWork: new Map() }
  if (failed.subjectForm !== "runner" || (tag !== "InvariantFailed" && tag !== "Diverged")) return noLines
  const lines: UserLines = { byWork: new Map() }
  const recordWorkLine = (fiber: Fiber.Fiber<unknown, unknown>, line: string): void => {
    const work = fiber.getRef(CurrentWork)
    if (work !== undefined && !lines.byWork.has(work.label)) lines.byWork.set(work.label, line)
  }
  const recordYield = (fiber: Fiber.Fiber<unknown, unknown>, line: string): void => {
    const isInJobCode = fiber.getRef(CurrentWork) === undefined && enclosingJob(fiber) !== undefined
    if (isInJobCode && failed.hasReplayDiverged) lines.divergedAt = line
    recordWorkLine(fiber, line)
  }
  const context = settings.context.pipe(Context.add(OnLine, recordYield), Context.add(OnOrigin, recordWorkLine))
  const repeat = Effect.promise((signal) => runTrial(subject, failed.plannedFaultIds, { ...settings, context }, signal))
  const { finding } = yield* watchingOrigins(watchingLines(repeat))
  return finding?._tag === tag ? lines : noLines
})

const showCode = (text: string, line: string): string =>
  `${text} ${showLine(line)}\n    ${readCodeAt(line) ?? ""}`.trimEnd()

/** Shows where the job has diverged, and the code of each handler, undo or probe with whose label a hint begins. */
export const showSuspectLines = (
  { byWork, divergedAt }: UserLines,
  hints: ReadonlyArray<string>
): ReadonlyArray<string> => [
  ...(divergedAt === undefined ? [] : [showCode("the replay had reached", divergedAt)]),
  ...[...byWork]
    .filter(([label]) => hints.some((hint) => hint.startsWith(label)))
    .map(([label, line]) => showCode(`${label} is at`, line))
]
