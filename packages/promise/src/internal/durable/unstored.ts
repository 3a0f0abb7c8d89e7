/**
 * Refuses the writes that a job makes without going through its session. They are not stored, so each replay would repeat
 * them. Where only a crash repeats one, or its tool may be a read, a warning follows its run.
 *
 * The kind `"run"` stands for the imported `run`, and `"turn"` for a fan-out of `openSession`, as adapters make them.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { hasBehaviour } from "@toolscope/core/internal/shared/replay"
import { isDeclaredWrite } from "@toolscope/core/internal/shared/tools"
import { currentOperation, isInJobOrStep, rulesOfReplayedCode } from "../asyncContext.ts"
import { listCalledNames, listToolsOfPlan } from "../plan/planTools.ts"
import { coreTools } from "../run/fanout.ts"
import type { Report } from "../run/report.ts"
import type { Tool } from "../tool/toolType.ts"

const adviceByKind = {
  run: "Use the session's run instead of the imported one: runSession(({ run }) => run(plan), options)",
  turn: "Use the session's run, or for an agent, send() of createChats in @toolscope/ai-sdk/chat"
}

/**
 * Throws if a job's own code is about to write outside its session. A turn may call a tool without a contract, because
 * most tools of a framework have none.
 */
export const refuseIfUnstored = (kind: keyof typeof adviceByKind, plan: unknown, tools?: ReadonlyArray<Tool>): void => {
  const rules = rulesOfReplayedCode()
  if (rules === undefined || !hasBehaviour(rules, "refusesUnstoredWrites")) return
  const names = listCalledNames(plan)
  const write = coreTools(tools ?? listToolsOfPlan(plan)).find(
    ({ contract, name }) => names.has(name) && (kind === "run" ? contract.effect !== "none" : isDeclaredWrite(contract))
  )
  if (write === undefined) return
  const ifRead = isDeclaredWrite(write.contract) ? "" : ". If the tool only reads, give it contract.readOnly"
  const message = `${JSON.stringify(write.name)} cannot run here: runSession() would not store it, so every replay would repeat it. ${adviceByKind[kind]}${ifRead}`
  // a framework may show the error of a turn only to its model
  if (kind === "turn") warnOnce(message)
  throw new TypeError(message)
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
