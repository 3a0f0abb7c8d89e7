/**
 * Phrases repeats: for the person who approves a call, and for a model that repeats itself.
 */
import { CallError, RepeatRefused } from "../../CallError.ts"
import * as codec from "../data/codec.ts"
import { hideMarked } from "../data/effective.ts"
import { sanitize } from "../data/json.ts"
import type { Doubt } from "../plan/repeat.ts"
import type { Match } from "./matches.ts"
import type { Subject } from "./sameness.ts"

/** A prompt lists at most so many warnings of one kind. */
const most = 5

const when = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace("T", " ")} UTC`

const fates: Readonly<Record<Doubt["kind"], string>> = {
  doubt: "may have happened",
  unseen: "may have happened",
  unexplained: "failed, and may have happened",
  happened: "has happened",
  undo: "could not be undone, and may still be in effect"
}

const some = (lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length <= most ? lines : [...lines.slice(-most), `${lines.length - most} earlier ones are not listed.`]

export interface Findings {
  readonly matches: ReadonlyArray<Match>
  /** The other loose ends of the tool. */
  readonly others: ReadonlyArray<Pick<Match, "doubt" | "write">>
  /** The times of the equal calls that have succeeded. */
  readonly succeeded: ReadonlyArray<number>
}

const shown = ({ spec: { tool } }: Subject, params: string): string => {
  const text = JSON.stringify(hideMarked(tool.parameters, sanitize(codec.of(tool.parameters).mask(JSON.parse(params)))))
  return text.length > 200 ? `${text.slice(0, 200).toWellFormed()}…` : text
}

const lineOf = (subject: Subject, { doubt: { at, kind }, likeness, outer, source, write }: Match): string => {
  if (source.owner !== subject.owner) return `The same change, by another user, ${fates[kind]}.`
  const end = `${fates[kind]}.`
  if (likeness === "equal") return `An equal call of ${when(at)} ${end}`
  return `A similar call of ${when(at)}, with ${shown(subject, (outer ?? write).params)}, ${end}`
}

/** The warning of an approval that would allow a repeat. */
export const warningOf = (subject: Subject, matches: ReadonlyArray<Match>): string =>
  some([...new Set(matches.map((match) => lineOf(subject, match)))]).join("\n")

/** The lines that follow the prompt of an approval. */
export const linesOf = (subject: Subject, { matches, others, succeeded }: Findings): ReadonlyArray<string> => [
  ...(matches.length === 0 ? [] : [warningOf(subject, matches)]),
  ...some(succeeded.map((at) => `An equal call of ${when(at)} has succeeded.`)),
  ...some(
    others.map(
      ({ doubt: { at, kind }, write }) =>
        `Another call of ${when(at)}, with ${shown(subject, write.params)}, ${fates[kind]}.`
    )
  )
]

/** Names the line of the contract that would let the call run. */
const remedyOf = ({ identity }: Subject, { doubt: { kind }, likeness, write }: Match): string => {
  if (!write.isKnown) return 'It would run if its tool had the contract "readOnly" or "idempotent"'
  if (likeness === "near") return "It would run if its contract had an identity that tells the two calls apart"
  if (kind === "unexplained") return "It would run if isAnswer or failure in its contract named that error as a refusal"
  if (kind === "happened")
    return `It would run with ${identity === undefined ? "holdRepeats: false" : "a narrower identity"} in its contract`
  return 'It runs once that change is closed as not happened, or with a probe or repeat: "keyed" in its contract'
}

const gravest = (holding: ReadonlyArray<Match>): Match =>
  holding.find(({ doubt }) => doubt.kind === "happened") ?? holding.at(-1)!

/** A model cannot change a contract, so this goes to the developer's log. */
export const adviseDeveloper = (subject: Subject, holding: ReadonlyArray<Match>): string =>
  `a model's call of "${subject.spec.tool.name}" was refused as a repeat. ${remedyOf(subject, gravest(holding))}`

export const refusalOf = (subject: Subject, holding: ReadonlyArray<Match>, messageAllows: boolean): CallError => {
  const foreign = holding.find(({ source }) => source.owner !== subject.owner)
  const match = foreign ?? gravest(holding)
  const { at, key, kind } = match.doubt
  const hasHappened = kind === "happened"
  const fate = hasHappened ? "has already happened" : "may already have happened"
  if (foreign !== undefined) {
    const why = `the same change, by another user, ${fate}: tell the person that an operator has to check it first`
    return new CallError({ reason: new RepeatRefused({ key: "", at: 0, hasHappened, why }) })
  }
  const call = match.likeness === "equal" ? "an equal call" : "a similar call"
  const advice = messageAllows ? "ask whether to make it a second time" : "do not try it in another way"
  const why = `${call} ${fate}: tell the person, and ${advice}`
  return new CallError({ reason: new RepeatRefused({ key, at, hasHappened, why }) })
}

export const repeatedWrite = (times: number): string =>
  `This call has now succeeded ${times} times with the same parameters, and each time made its change. Do not repeat it unless that is wanted.`

export const repeatedRead = (times: number): string =>
  `This call has now given the same answer ${times} times. Unless you are waiting for a change, do something else.`

export const lostAnswerHeld = ({ spec }: Subject): string =>
  `a call of "${spec.tool.name}" was refused, because an earlier one may have happened. It runs once a probe or the inbox has ruled that out, or with holdRepeats: false in its contract`

export const lostAnswerRepeated = ({ spec }: Subject, by: "model" | "retry"): string => {
  const remedy =
    by === "model"
      ? "An identity in its contract blocks that duplicate"
      : "Use the call's own option retry in place of Effect.retry: it repeats only what the contract allows"
  return `"${spec.tool.name}" runs again, although an earlier call may have happened. ${remedy}`
}

export const closeInInbox = "closeDoubt: with a log, close the entry in the inbox: inboxOf(log).close(id, as)"
