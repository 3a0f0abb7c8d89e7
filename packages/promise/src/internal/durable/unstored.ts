/**
 * Warns of writes that a job makes without going through its session. They are not stored, so each replay repeats them.
 *
 * A *job* is the function of `runSession`, and a *step* is code in it whose result the log stores. A *replay* runs the
 * job from the top after a restart. The kind `"run"` stands for the imported `run`, and `"turn"` for a fan-out of
 * `openSession`, as adapters make them.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { currentOperation, isInJobOrStep } from "../asyncContext.ts"
import type { Report } from "../run/report.ts"

const adviceByKind = {
  run: "Use the session's run instead of the imported one: runSession(({ run }) => run(plan), options)",
  turn: "A step does not prevent that. Use the session's run, or for an agent, send() of createChats in @toolscope/ai-sdk/chat"
}

/** Returns `running` itself. Call this in the asynchronous context of the code that has started the run. */
export const warnIfUnstored = (kind: keyof typeof adviceByKind, running: Promise<Report>): Promise<Report> => {
  if (!isInJobOrStep()) return running
  const whenItRepeats =
    currentOperation()?.kind === "step" ? "if the process dies before its step has ended" : "whenever the program does"
  const warn = ({ calls }: Report): void => {
    const writes = calls.filter(({ attempts, contract }) => attempts > 0 && contract.effect !== "none")
    for (const name of new Set(writes.map(({ tool }) => tool)))
      warnOnce(
        `${JSON.stringify(name)} ran inside runSession(), but the session does not store it, so it runs again ${whenItRepeats}. ${adviceByKind[kind]}`
      )
  }
  // the caller gets the rejection
  running.then(warn, () => {})
  return running
}
