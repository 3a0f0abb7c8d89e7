/**
 * `toolscope sessions import`: stores a snapshot, or the state of an agent, as a suspended session.
 *
 * - **Imported once.** The session has the id of the snapshot, so a log takes no copy of the file twice. A claim beside
 *   the file keeps it out of other logs.
 * - **Claimed last.** Every check comes before the claim, and the claim comes before the first tick.
 */
import { withFormatStamps } from "@toolscope/core/internal/shared/storedRuns"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import type * as Scope from "effect/Scope"
import { rmSync } from "node:fs"
import { describe } from "../describe.ts"
import { fault, Refusal } from "../refusal.ts"
import { questionLines } from "../run/suspension.ts"
import { nameOf, openLog, orRefuse } from "../sessions/logs.ts"
import type { Printed } from "../sessions/printed.ts"
import { shellLine } from "../terminal/shell.ts"
import { claimPathOf, refuseIfClaimed, writeClaim } from "./claim.ts"
import { damaged, NotImportable } from "./format.ts"
import { readSnapshotFile, type SnapshotFile } from "./readFile.ts"
import { promptOf, ticksOfAgent, ticksOfFanout } from "./ticks.ts"

export const importSnapshot = (
  path: string,
  target: string,
  logFlag: ReadonlyArray<string>
): Effect.Effect<Printed, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const refuse = (why: string) => new Refusal({ faults: [fault(`${path} cannot be imported: ${why}`, "BadFile")] })
    const attempt = <A>(work: () => A) =>
      Effect.try({
        try: work,
        catch: (error) => refuse(error instanceof NotImportable ? error.message : describe(error))
      })
    const file = yield* attempt(() => readSnapshotFile(path))
    const { snapshot: id } = file.snapshot
    const claimPath = yield* attempt(() => claimPathOf(path, file.snapshot))
    yield* attempt(() => refuseIfClaimed(claimPath))
    const ticks = yield* attempt(() => ticksOf(file))

    const log = yield* openLog(target)
    const hasSession = refuse(`${nameOf(target)} has it already, as session ${id}`)
    // read first, because opening a session takes it from the process that runs it
    if ((yield* orRefuse(target, log.read(id))).length > 0) return yield* hasSession
    yield* attempt(() => writeClaim(claimPath, file.snapshot, nameOf(target)))
    const store = Effect.gen(function* () {
      const opened = withFormatStamps(yield* orRefuse(target, log.open(id)))
      if (opened.ticks.length > 0) return yield* hasSession
      for (const tick of ticks) opened.append(tick)
      yield* orRefuse(target, opened.flush)
    })
    yield* Effect.onError(store, () => Effect.sync(() => rmSync(claimPath, { force: true })))
    yield* orRefuse(target, log.release(id))
    return printImport(file, logFlag)
  })

const ticksOf = ({ agent, snapshot }: SnapshotFile): ReadonlyArray<Json> => {
  try {
    // drops the fields that are `undefined`
    return JSON.parse(JSON.stringify(agent === undefined ? ticksOfFanout(snapshot) : ticksOfAgent(agent)))
  } catch (error) {
    // only a plan or steps that somebody has changed can make the policies throw
    throw error instanceof NotImportable ? error : damaged(`its steps do not fit its plan (${describe(error)})`)
  }
}

const printImport = ({ agent, snapshot }: SnapshotFile, logFlag: ReadonlyArray<string>): Printed => {
  const { snapshot: id } = snapshot
  const questions = snapshot.questions.filter(({ state }) => state === "open")
  const prompt = agent && promptOf(agent)
  const howToContinue =
    prompt === undefined
      ? [
          `then continue it with \`${shellLine(["toolscope", "run", "PLAN", "--session", id, ...logFlag])}\`,`,
          `or with Session.run(Fanout.run(plan), { log, id: "${id}" }), and pass no runId`
        ]
      : [
          `then continue it with Session.run(Agent.run({ prompt, tools }), { log, id: "${id}" }),`,
          `where prompt is history.content.slice(0, ${prompt.length}) of this file`
        ]
  const answerLine = `${shellLine(["toolscope", "sessions", "answer", id])} 'QUESTION=ANSWER' ${shellLine(logFlag)}`
  const lines = [`imported session ${id}`, ...questionLines(questions), `answer with \`${answerLine.trimEnd()}\``]
  return { json: { session: id, questions, prompt }, text: `${[...lines, ...howToContinue].join("\n")}\n` }
}
