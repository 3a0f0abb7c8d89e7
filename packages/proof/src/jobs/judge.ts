/** Judges the story of a job by the ledger of its services. */
import type { Result, Story } from "./play.ts"

/** The kinds of fault, the worst first. */
export const kinds = ["twice", "late", "astray", "wrong", "lost", "hang", "changed", "error", "diverged"] as const

export interface Fault {
  readonly kind: (typeof kinds)[number]
  readonly detail: string
}

/** What all honest runs have in common. */
const shapeOf = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) => {
    if (typeof part === "string") return part.replace(/#(\w\d+|unknown)$/, "")
    return Object.hasOwn(Object(part), "either") ? "?" : part
  })

/** A job that breaks a rule may fail with `Diverged`, but never hang. Any job may replay a stored outage. */
const judgeFailure = (result: Result, obeys: boolean, when: string): Fault | undefined => {
  if (result._tag === "value" || result._tag === "outage") return undefined
  if (result._tag === "hang") return { kind: "hang", detail: `${when} never ends` }
  return result._tag === "diverged" && !obeys ? undefined : { kind: result._tag, detail: `${when}: ${result.message}` }
}

const labelsOf = ({ ledger }: Story): ReadonlyArray<string> => ledger.writes.map(({ label }) => label)

const compare = (story: Story, value: unknown, whole: Story): Fault | undefined => {
  if (whole.result._tag !== "value") return undefined
  const [shape, expected] = [shapeOf(value), shapeOf(whole.result.value)]
  if (shape !== expected) return { kind: "wrong", detail: `${shape} instead of ${expected}` }
  const done = new Set([...labelsOf(story), ...story.ledger.inDoubt])
  const lost = labelsOf(whole).find((label) => !label.includes("?") && !done.has(label))
  return lost === undefined ? undefined : { kind: "lost", detail: `${lost} was never written` }
}

/** `whole` is the story without a crash. */
export const judge = (story: Story, whole: Story, obeys: boolean): Fault | undefined => {
  const { again, before, ledger, result } = story
  const labels = labelsOf(story)
  const twice = labels.find((label, i) => labels.indexOf(label) !== i)
  if (twice !== undefined) return { kind: "twice", detail: `${twice} was written twice` }
  const late = labels[before.writes]
  if (late !== undefined) return { kind: "late", detail: `the finished job wrote ${late} when it ran again` }
  if (result._tag !== "value") return judgeFailure(result, obeys, "the job")
  const astray = again?._tag === "value" ? ledger.astray : ledger.astray.slice(0, before.astray)
  if (astray[0] !== undefined) return { kind: "astray", detail: astray[0] }
  const fault = compare(story, result.value, whole) ?? judgeFailure(again!, obeys, "the finished job")
  if (fault !== undefined || again?._tag !== "value") return fault
  const [first, second] = [JSON.stringify(result.value), JSON.stringify(again.value)]
  return first === second ? undefined : { kind: "changed", detail: `the finished job gave ${first}, then ${second}` }
}
