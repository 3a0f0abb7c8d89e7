/**
 * Checks of what a session is given.
 */
import { checkFunction, checkOptions, checkText, isObject, isTextList, mustBe } from "../arguments.ts"
import { checkReplies, replyOptions } from "../legacy/resuming.ts"
import { checkQuestionOptions, questionOptions } from "../questions/answering.ts"
import { checkFanout, checkTools, knownOptions } from "../run/fanout.ts"
import { checkSignal } from "../signals.ts"
import type { ReplanOptions, SessionOptions, SessionResumeOptions } from "./sessionTypes.ts"

const known = ["tools", "id", "budget", "limits", "loop", "retryRatio", "keep", "signal", "onEvent", ...questionOptions]
const knownOf = {
  "fanout()": [...knownOptions, "despite"],
  "replan()": [...knownOptions, "despite", "reason"],
  "resume()": [...knownOptions, "despite", ...replyOptions]
}

export const checkSession = (options: SessionOptions): void => {
  checkOptions("openSession()", options, known)
  const { budget, id, keep, loop, onEvent, retryRatio, signal, tools } = options as Partial<SessionOptions>
  checkTools("openSession()", tools)
  checkText("openSession()", "id", id)
  if (budget !== undefined && !isObject(budget)) throw mustBe("openSession()", "budget", "an object of limits", budget)
  for (const [name, value] of Object.entries({ loop, retryRatio, keep })) {
    if (value !== undefined && typeof value !== "number") throw mustBe("openSession()", name, "a number", value)
  }
  checkSignal("openSession()", signal)
  checkFunction("openSession()", "onEvent", onEvent)
  checkQuestionOptions("openSession()", options)
}

export const checkLaunch = (where: keyof typeof knownOf, options: ReplanOptions & SessionResumeOptions): void => {
  checkOptions(where, options, knownOf[where])
  const { despite, reason } = options
  checkFanout(where, options)
  checkText(where, "reason", reason)
  checkReplies(where, options)
  if (despite !== undefined && !isTextList(despite)) throw mustBe(where, "despite", "an array of ids", despite)
}
