/**
 * Decides what becomes of a call that is equal to one in doubt. Pure. The opening of the run stores the decision, so a
 * replay does not depend on what was learned later ("Judged once").
 *
 * | the call | decision |
 * | --- | --- |
 * | repeats naturally | runs |
 * | is keyed, and the earlier key is still good | runs under that key |
 * | was refused, and a person has written since | runs once, under a new key |
 * | any other | is checked before it starts: see `engine/repeats.ts` |
 *
 * A call whose doubts lie in its child runs may run if that repeats nothing else, and its inner calls are then decided
 * one by one. Otherwise it is checked as a whole.
 */
import * as Equal from "effect/Equal"
import * as Contract from "../../Contract.ts"
import type { CallSpec } from "../plan/node.ts"
import type { Doubt, Repeat } from "../plan/repeat.ts"
import type { Memory } from "./memory.ts"
import { twinsAmong } from "./twins.ts"
import { paramsOf, type Write } from "./writes.ts"

/** Services commonly remember an idempotency key for this long. */
const day = 86_400_000

export interface Situation {
  readonly memory: Memory
  readonly now: number
  /** The decisions about the calls around this one. */
  readonly above: ReadonlyArray<Repeat>
  /** Whether to ask a person in place of a refusal. */
  readonly asks: boolean
  /** The earlier keys that other calls of this run have got. Two equal calls may repeat two changes. */
  readonly lent: ReadonlySet<string>
}

/** `key` is the key that the call would get by itself. */
export const decide = (situation: Situation, spec: CallSpec, key: string): Repeat | undefined => {
  const { above, lent, memory } = situation
  const { contract, tool } = spec
  if (contract.effect === "none" || contract.repeat === "natural") return undefined
  const equal = memory.equalTo(tool.name, paramsOf(spec))
  // the retry of a caller has rules of its own
  const earlier = equal.filter((write) => write.key !== key)
  const own = earlier.filter((write) => memory.doubtsOf(write).length > 0)
  const repeated = above.flatMap(({ of = [] }) => of)
  const isRepeated = (write: Write) => isInside(write, repeated)
  // a caller that runs again must not make its other keyed changes a second time
  const done = above.some(isPermitted) ? [] : earlier.filter((write) => isRepeated(write) && memory.remains(write))
  const sources = [...own, ...done].filter(
    (write) => keyIsGood(situation, write) && Equal.equals(write.contract, Contract.toData(contract))
  )
  const source = sources.find((write) => !lent.has(write.key)) ?? sources[0]
  if (source !== undefined) {
    const keys = { 0: source.key, ...Object.fromEntries(source.changes.map(({ key, ordinal }) => [ordinal, key])) }
    const doubts = own.filter(({ key }) => key === source.key).flatMap((write) => memory.doubtsOf(write))
    return { then: "run", keys, since: source.repeat?.since ?? source.at, doubts, heard: memory.heard }
  }
  const twins = twinsAmong(memory.troubled(tool.name), spec).filter((write) => write.key !== key)
  const outer = [...earlier, ...twins].filter(({ inside }) => memory.inDoubt.some((write) => isInside(write, [inside])))
  const of = outer.map(({ inside }) => inside)
  const inner = of.length === 0 ? [] : memory.inside(of)
  const repeatsMore = [...outer, ...inner].some(
    (write) =>
      memory.remains(write) &&
      memory.doubtsOf(write).length === 0 &&
      write.contract.repeat !== "natural" &&
      !keyIsGood(situation, write)
  )
  const isClear = [...own, ...twins].every((write) => memory.doubtsOf(write).length === 0)
  if (isClear && of.length > 0 && !repeatsMore) return { then: "run", of, doubts: [], heard: memory.heard }
  // a caller that runs again may give its call other parameters, such as the time
  const alike = equal.some(isRepeated) ? [] : memory.inDoubt.filter((one) => one.tool === tool.name && isRepeated(one))
  const permitted = above.filter(isPermitted).flatMap(({ of = [] }) => of)
  const doubts = [...new Set([...own, ...twins, ...inner, ...alike])]
    .filter((write) => !isInside(write, permitted))
    .flatMap((write) => memory.doubtsOf(write).map((doubt) => withProbe(doubt, write, own.includes(write))))
  return doubts.length === 0 ? undefined : hold(situation, doubts, of)
}

const hold = ({ asks, memory }: Situation, doubts: ReadonlyArray<Doubt>, of: ReadonlyArray<string>): Repeat => {
  const common = { doubts, heard: memory.heard, ...(of.length === 0 ? {} : { of }) }
  if (!memory.isAllowed(doubts)) return { then: asks ? "ask" : "check", ...common }
  return { then: "run", isAllowed: true, ...common }
}

/** A caller that was held back runs only after a person has agreed, or after its doubts were ruled out. */
const isPermitted = ({ isAllowed, then }: Repeat): boolean => isAllowed === true || then !== "run"

const isInside = ({ place }: Write, callers: ReadonlyArray<string>): boolean =>
  callers.some((prefix) => place.startsWith(prefix))

/** A call that was left behind may be undone when it ends, and its undo would remove the change of the repeat too. */
const keyIsGood = ({ memory, now }: Situation, write: Write): boolean =>
  write.contract.repeat === "keyed" &&
  write.contract.key !== false &&
  now - (write.repeat?.since ?? write.at) < day &&
  !memory.hasUndo(write) &&
  !(write.leftBehind && write.contract.compensate !== undefined)

/** A probe needs the parameters of the earlier call, and may look for a key that an older handler never sent. */
const withProbe = (doubt: Doubt, { contract }: Write, isEqual: boolean): Doubt =>
  isEqual && contract.probe !== undefined && doubt.kind !== "happened" ? { ...doubt, mayProbe: true } : doubt
