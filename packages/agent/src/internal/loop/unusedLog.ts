/**
 * A log stores only jobs and named conversations. An application that provides one may expect it to store every run.
 */
import { Log, Report } from "@toolscope/core"
import { programAround } from "@toolscope/core/internal/shared/agents"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { CurrentAnswer } from "../tools/conversation.ts"
import { judgeWrite, mindsRepeats } from "../turn/judgeWrite.ts"

/** Warns of each write of this turn that may have happened, and that another run could repeat despite the log. */
export const warnOfUnusedLog = (report: Report.Report): Effect.Effect<void> =>
  Effect.map(Effect.fiber, (fiber) => {
    if (Context.getOrUndefined(fiber.context, Log.Current) === undefined) return
    if (programAround(fiber) !== undefined || fiber.getRef(CurrentAnswer) !== undefined) return
    if (report.calls.every(({ outcome }) => outcome._tag === "Succeeded")) return
    for (const call of Report.toJson(report).calls)
      if (mindsRepeats(call.contract as never) && judgeWrite(call) === "inDoubt")
        warnOnce(
          `"${call.tool}" may have happened, but the log does not know that, so another run may repeat it: put Session.resumable(jobId) or AiTools.conversation(chatId) around the agent`
        )
  })
