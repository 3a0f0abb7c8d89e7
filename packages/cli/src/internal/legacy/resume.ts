/**
 * `toolscope resume`: continues a snapshot. We check everything before we claim it, and claim it before anything starts.
 */
import { Contract, Fanout, PlanDocument, Snapshot } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { RunFlags } from "../args/arguments.ts"
import { type Fault, fault, Refusal } from "../refusal.ts"
import { launch, type Options, type Running } from "../run/launch.ts"
import { newRunId } from "../run/runId.ts"
import type { Foreign } from "../run/uncaughtErrors.ts"
import { readAnswers } from "../sessions/answers.ts"
import { userName } from "../sessions/user.ts"
import type { Output } from "../terminal/output.ts"
import { loadAll, openAll } from "../tools/sources.ts"
import type { ResumeFlags } from "./arguments.ts"
import * as Claim from "./claim.ts"
import { finish, journalOf, withKey } from "./finish.ts"
import { eventsOf } from "./history.ts"
import { checkTarget, readSnapshot, type SnapshotFile } from "./snapshotFile.ts"

const withoutLog = { log: undefined, session: undefined, remote: undefined, trace: undefined, takeOver: false }

export const resume = (own: ResumeFlags, output: Output, foreign: Foreign, options: Options): Promise<number> => {
  const flags: RunFlags = { ...own, ...withoutLog, plan: own.from, approvalExpires: undefined, approveFirst: false }
  return launch({ runId: newRunId(), flags, output, foreign, options }, (running) => withKey(program(running, own)))
}

const program = (running: Running, flags: ResumeFlags) =>
  Effect.gen(function* () {
    const { faults: unread, value: file } = readSnapshot(flags.from)
    const journal = yield* journalOf(running)
    const loaded = yield* Effect.promise(() => loadAll(running.flags))
    const others = [...loaded.faults, ...journal.faults]
    if (file === undefined) return yield* new Refusal({ faults: [...unread, ...others] })
    const { snapshot } = file
    running.runId = snapshot.runId
    const target = flags.snapshot ?? flags.from
    const replies = readAnswers(snapshot.questions, flags)
    const own = yield* faultsOf(file, flags.reclaim)
    const faults = [...(own.length > 0 ? own : replies.faults), ...checkTarget(target, snapshot.snapshot), ...others]
    if (faults.length > 0) return yield* new Refusal({ faults })

    const tools = (yield* openAll(loaded.value, running.output)).map(({ tool }) => tool)
    const { plan: saved, opening } = snapshot.fanout
    const reading = { rules: opening?.rules ?? 1, unlimited: true }
    const { plan } = yield* Effect.mapError(
      PlanDocument.decode({ toolscope: 1, plan: saved }, tools, reading),
      ({ faults }) => new Refusal({ faults })
    )
    const by = flags.by ?? userName()
    const claim = Claim.make(file, flags.reclaim, by)
    const start = Fanout.startFrom(plan, snapshot, {
      ...replies.value,
      ...(by === undefined ? {} : { by }),
      ...(flags.approve === undefined ? {} : { approval: flags.approve })
    }).pipe(
      Effect.provideService(Snapshot.Claims, claim.take),
      Effect.mapError(
        (error) => new Refusal({ faults: "faults" in error ? error.faults : [fault(error.message, error.reason._tag)] })
      ),
      Effect.catchDefect((defect) => (defect instanceof Refusal ? Effect.fail(defect) : Effect.die(defect)))
    )
    const contracts = Object.fromEntries(tools.map(({ contract, name }) => [name, Contract.toData(contract)]))
    const ended = yield* finish(running, { start, journal: journal.value, past: eventsOf(snapshot, contracts), target })
    claim.end(ended.report.status, ended.written)
    return ended
  })

/** The faults that no answer and no tool can mend. We look for them before we start any server. */
const faultsOf = (file: SnapshotFile, reclaim: boolean): Effect.Effect<ReadonlyArray<Fault>> => {
  const { snapshot } = file
  const by = Claim.refusalOf(file, reclaim)
  const obstacles = Snapshot.obstaclesOf(snapshot)
  const advice = "finish it with the release that took it, or check its effects and start a new run"
  const reasons = [
    ...(by === undefined ? [] : [new Snapshot.AlreadyClaimed({ snapshot: snapshot.snapshot, by })]),
    ...(obstacles.length === 0 ? [] : [new Snapshot.BadSnapshot({ cause: `${obstacles.join("; ")}: ${advice}` })])
  ]
  return Effect.match(Snapshot.verify(snapshot), {
    onFailure: ({ message }) => [fault(`the snapshot: ${message}`, "BadSignature")],
    onSuccess: () => reasons.map(({ _tag, message }) => fault(message, _tag))
  })
}
