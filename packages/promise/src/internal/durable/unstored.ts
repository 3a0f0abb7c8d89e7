/**
 * Warns of writes that a stored program makes past its session, because each replay repeats them.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { isInProgram } from "../asyncContext.ts"
import type { Report } from "../run/report.ts"

const advice = {
  run: "Use the session's run instead of the imported one: runSession(({ run }) => run(plan), options)",
  turn: 'Put the call of the agent or of fanout() into a step that returns JSON: runSession(({ step }) => step("answer", () => askAgent()), options)'
}

/** Returns `running` itself. Call this in the asynchronous context of the code that has started the run. */
export const warnIfUnstored = (way: keyof typeof advice, running: Promise<Report>): Promise<Report> => {
  if (!isInProgram()) return running
  const warn = ({ calls }: Report): void => {
    const writes = calls.filter(({ attempts, contract }) => attempts > 0 && contract.effect !== "none")
    for (const name of new Set(writes.map(({ tool }) => tool)))
      warnOnce(
        `${JSON.stringify(name)} ran inside runSession(), but the session does not store it, so it runs again whenever the program does. ${advice[way]}`
      )
  }
  // the caller gets the rejection
  running.then(warn, () => {})
  return running
}
