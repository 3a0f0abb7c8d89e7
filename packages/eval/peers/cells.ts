/**
 * Facts about a layer that say more than a single check, derived from its results.
 */
import type { Result } from "../src/Eval.ts"
import type { Check, Return } from "../src/Score.ts"

/** The results of one runner, by scenario. */
export type Own = ReadonlyMap<string, Result>

export interface Row {
  readonly title: string
  /** `undefined` if the row does not apply. */
  readonly cell: (own: Own) => string | undefined
}

const scoreOf = (own: Own, scenario: string) => own.get(scenario)?.score
const failedCalls = (own: Own, scenario: string, check: Check): ReadonlyArray<string> | undefined => {
  const mark = scoreOf(own, scenario)?.marks.find((each) => each.check === check)
  return mark?.verdict === "passed" ? [] : mark?.calls
}
const failed = (own: Own, scenario: string, check: Check): boolean | undefined => {
  const mark = scoreOf(own, scenario)?.marks.find((each) => each.check === check)
  return mark === undefined ? undefined : mark.verdict === "failed"
}
const yesNo = (is: boolean | undefined) => (is === undefined ? undefined : is ? "yes" : "no")
const first = (own: Own, scenario: string): Return | undefined => scoreOf(own, scenario)?.returns[0]

/** Rounded, so that a busy machine does not change the cell. */
const when = (found: Return | undefined): string | undefined => {
  if (found === undefined) return undefined
  if (found.after === undefined) return "never"
  const how = found.threw || found.error !== undefined ? "throws" : "returns"
  if (found.afterAbort === undefined) return `${how} before the abort`
  if (found.afterAbort < 600) return `${how} at once`
  return `${how} after ${found.afterAbort < 1_500 ? "1 s" : "2 s"}`
}

export const rows: ReadonlyArray<Row> = [
  {
    title: "runs the calls of a turn in parallel",
    cell: (own) => yesNo((scoreOf(own, "failures")?.concurrent ?? 0) > 1)
  },
  {
    title: "`adversarial`: after the abort at 3 s",
    cell: (own) => when(first(own, "adversarial"))
  },
  {
    title: "`cancel`: after the abort at 0.7 s",
    cell: (own) => when(first(own, "cancel"))
  },
  {
    title: "`cancel`: something changes after the return",
    cell: (own) => yesNo(failedCalls(own, "cancel", "late")?.includes("c"))
  },
  {
    title: "`cancel`: waits for the cleanup of a call",
    cell: (own) => {
      const calls = failedCalls(own, "cancel", "cleanup")
      return calls === undefined ? undefined : yesNo(!calls.includes("b"))
    }
  },
  {
    title: "`cancel`: starts calls after the abort",
    cell: (own) => yesNo(failed(own, "cancel", "afterAbort"))
  },
  {
    title: "`deaf`: returns",
    cell: (own) => yesNo(first(own, "deaf")?.after !== undefined)
  },
  {
    title: "`adversarial`: reports this many of five calls",
    cell: (own) => {
      const claims = first(own, "adversarial")?.claims
      return claims === undefined ? undefined : String(new Set(claims.map(({ call }) => call)).size)
    }
  },
  {
    title: "`failures`: reports both failures",
    cell: (own) => {
      const claims = first(own, "failures")?.claims
      return claims === undefined
        ? undefined
        : yesNo(["e", "f"].every((call) => claims.some((each) => each.call === call && each.status === "failed")))
    }
  },
  {
    title: "`failures`: reports a malformed answer as a success",
    cell: (own) => yesNo(failed(own, "failures", "malformed"))
  },
  {
    title: "`retry`: the change happens twice",
    cell: (own) => yesNo(failed(own, "retry", "twice"))
  },
  {
    title: "`partial`: shows this many of three questions",
    cell: (own) => {
      const found = first(own, "partial")
      return found === undefined ? undefined : String(found.questions.length)
    }
  },
  {
    title: "`partial`: runs a call without a question this often",
    cell: (own) => {
      const starts = scoreOf(own, "partial")?.starts
      return starts === undefined ? undefined : String(starts.auto ?? 0)
    }
  },
  {
    title: "`partial`: one answer of three",
    cell: (own) => {
      const score = scoreOf(own, "partial")
      if (score === undefined) return undefined
      const [before, after] = score.returns
      if (before === undefined || after === undefined || before.questions.length < 2) return undefined
      const answered = "q1"
      const others = before.questions.filter((call) => call !== answered)
      if (after.threw) return (score.starts[answered] ?? 0) > 0 ? "executed, then it throws" : "refused"
      return others.every((call) => after.questions.includes(call)) ? "accepted" : "accepted; the others are lost"
    }
  },
  {
    title: "`rejected`: runs the approved calls",
    cell: (own) => {
      const calls = failedCalls(own, "rejected", "answers")
      return calls === undefined ? undefined : yesNo(calls.length === 0)
    }
  },
  {
    title: "`repeated`, `doubled`: acts twice on a repeated answer",
    cell: (own) => {
      const both = [failedCalls(own, "repeated", "twice"), failedCalls(own, "doubled", "twice")]
      const seen = both.filter((calls) => calls !== undefined)
      return seen.length === 0 ? undefined : yesNo(seen.some((calls) => calls.some((call) => call.startsWith("q"))))
    }
  },
  {
    title: "`survive`: keeps the questions if another call fails",
    cell: (own) => {
      const found = first(own, "survive")
      return found === undefined ? undefined : yesNo(found.questions.length > 0)
    }
  }
]
