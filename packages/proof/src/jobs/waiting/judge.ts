/** Judges the story of a waiting job by the ledger of its services, by what its people were told, and by the prediction. */
import { isDeepStrictEqual } from "node:util"
import type { End, Mishaps, Story } from "./play.ts"
import { dependsOnDowntime, predict } from "./predict.ts"
import { count, listNodes, type Program } from "./programs.ts"

export interface Fault {
  readonly kind:
    "twice" | "unapproved" | "ignored" | "unstopped" | "booked" | "swallowed" | "hang" | "error" | "changed" | "wrong"
  readonly detail: string
}

const faultIf = (kind: Fault["kind"], label: string | undefined, words: string): Fault | undefined =>
  label === undefined ? undefined : { kind, detail: `${label} ${words}` }

/** These rules hold under every mishap. */
const judgeLedger = (program: Program, { signals, writes, writesBeforeStop, yeses }: Story): Fault | undefined => {
  const accepted = yeses.flatMap(({ label, refusal }) => (refusal === undefined ? label : []))
  const labelsOf = (...names: ReadonlyArray<string>) =>
    listNodes(program).flatMap(({ label, name }) => (names.includes(name) ? label : []))
  const twice = writes.find((label, i) => writes.indexOf(label) !== i)
  const unapproved = labelsOf("approve", "checkout").find((one) => writes.includes(one) && !accepted.includes(one))
  const afterStop = writes.slice(writesBeforeStop ?? Infinity).find((label) => !label.endsWith("released"))
  const ignored = writesBeforeStop === undefined ? accepted.find((label) => !writes.includes(label)) : undefined
  const unsettled = labelsOf("checkout").find(
    (label) => writes.includes(`${label} booked`) && writes.includes(label) === writes.includes(`${label} released`)
  )
  const storedTwice = signals.stored.find((label, i) => signals.stored.indexOf(label) !== i)
  const swallowed = signals.stored.find((label) => writes.includes(label) === signals.unread.includes(label))
  return (
    faultIf("twice", twice, "was written twice") ??
    faultIf("twice", storedTwice, "was stored twice, although its sender's id was the same") ??
    faultIf("swallowed", writesBeforeStop === undefined ? swallowed : undefined, "must be either acted on or unread") ??
    faultIf("unapproved", unapproved, "was written without an accepted yes") ??
    faultIf("unstopped", afterStop, "was written after the stop") ??
    faultIf("ignored", ignored, "got a yes that was accepted, and was never written") ??
    faultIf("booked", unsettled, "must be either paid or released")
  )
}

/** A timeout that is overdue refuses the answers beside it too, until the job has run. That delay may outlast their own limit. */
const hasDelayedYes = (program: Program, { yeses }: Story): boolean =>
  count(program, "all") > 0 && yeses.some(({ refusal }) => refusal?.includes("Reply again"))

/** The docstring of `Session.retry` names these refusals, which need a branch beside the failed call. */
const isFairRefusal = (program: Program, end: End): boolean =>
  end._tag === "notRetried" && count(program, "all") > 0 && /was undone|has begun another job/.test(end.message)

export const judge = (program: Program, mishaps: Mishaps, story: Story): Fault | undefined => {
  const { again, end, writes, writesBeforeStop } = story
  if (end._tag === "hang") return { kind: "hang", detail: "the job never ends" }
  if ("message" in end && !isFairRefusal(program, end)) return { kind: "error", detail: end.message }
  const fault = judgeLedger(program, story)
  if (fault !== undefined || end._tag === "notRetried") return fault
  if ((end._tag === "stopped") !== (writesBeforeStop !== undefined))
    return { kind: "unstopped", detail: `the stop's result does not fit the job's end, ${end._tag}` }
  if (!isDeepStrictEqual(end, again))
    return { kind: "changed", detail: `the job gave ${JSON.stringify(end)}, then ${JSON.stringify(again)}` }
  const mayDiffer = mishaps.downtime !== undefined && (dependsOnDowntime(program) || hasDelayedYes(program, story))
  if (end._tag !== "value" || mayDiffer) return undefined
  const predicted = predict(program)
  const actual = JSON.stringify([end.value, writes.toSorted()])
  const expected = JSON.stringify([predicted.value, predicted.writes.toSorted()])
  return actual === expected ? undefined : { kind: "wrong", detail: `${actual} instead of ${expected}` }
}
