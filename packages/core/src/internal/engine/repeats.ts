/**
 * Keeps the guard of a conversation informed, and checks the calls that it holds back (`repeats/rule.ts`).
 *
 * A check takes the place of an approval: it comes before the first attempt, so a crash in the middle leaves no orphan.
 * The check looks up how the doubts were closed, and asks the probe. Then the call starts, asks a person, or is refused.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { CallError, RepeatRefused } from "../../CallError.ts"
import type { InboxClosing } from "../../Format.ts"
import * as codec from "../data/codec.ts"
import { hideMarked } from "../data/effective.ts"
import { sanitize } from "../data/json.ts"
import { close, readRecords, type Records } from "../log/records.ts"
import { type CallSpec, type Compiled, type Identity, keyOf } from "../plan/node.ts"
import type { Doubt, Repeat } from "../plan/repeat.ts"
import { decide } from "../repeats/rule.ts"
import { type Findings, warningsOf } from "../repeats/wording.ts"
import { isWrite, paramsOf } from "../repeats/writes.ts"
import { entryId } from "../run/looseEnds.ts"
import { asks } from "./gate.ts"
import { type Caller, type Engine, type LiveRun, placeOfAttempt, type Request, type RunContext } from "./liveRun.ts"

/** Gives the guard the writes that earlier processes have stored for its conversation, once it may need them. */
export const recallWrites = ({ watch }: RunContext, plan: Compiled, { caller, engine, placement }: Request): void => {
  if (watch === undefined || watch.root.hasPast || !plan.typical.some(isWrite)) return
  watch.root.hasPast = true
  if (engine.storage === undefined) return
  let [place, outer] = [placement?.place, caller]
  // the first write may come inside a call that only reads, by its contract
  while (outer?.live.context.watch?.root === watch.root) {
    place = outer.live.run.opening.session && outer.live.run.opening.place
    outer = outer.live.caller
  }
  const prefix = place?.slice(0, place.lastIndexOf(".") + 1) ?? placeOfAttempt(outer)
  for (const write of engine.storage.writes()) if (write.place.startsWith(prefix)) watch.root.memory.note(write)
}

/** The decisions about the calls of a new run. Returns `undefined` if none repeats a change in doubt. */
export const repeatsOf = (
  { watch }: RunContext,
  identity: Identity,
  plan: Compiled,
  { caller, engine }: Request
): Identity["repeats"] => {
  if (watch?.holds !== true || !plan.typical.some(isWrite)) return undefined
  const { memory, settings } = watch.root
  const above = repeatsAround(caller)
  if (above.length === 0 && memory.inDoubt.length === 0) return undefined
  const lent = new Set<string>()
  const situation = { memory, above, lent, now: engine.instant().time, asks: settings.asks?.() === true }
  const repeats: Record<number, Repeat> = {}
  let isAllowed = false
  for (const spec of plan.calls().filter((one) => isWrite(one) && one.contract !== settings.ignores)) {
    const repeat = decide(situation, spec, keyOf(identity, spec, 0))
    if (repeat === undefined) continue
    if (repeat.keys !== undefined) lent.add(repeat.keys[0]!)
    // a message allows one repeat, even if a plan has two
    const isSecond =
      isAllowed && Object.values(repeats).some((one) => one.isAllowed && one.doubts[0]!.key === repeat.doubts[0]?.key)
    const { isAllowed: own, ...held } = repeat
    repeats[spec.index] = own && isSecond ? { ...held, then: "check" } : repeat
    isAllowed ||= own === true
  }
  return Object.keys(repeats).length === 0 ? undefined : repeats
}

const repeatsAround = (caller: Caller | undefined): ReadonlyArray<Repeat> => {
  if (caller === undefined) return []
  const repeat = caller.live.run.opening.repeats?.[caller.own.spec.index]
  return [...(repeat === undefined ? [] : [repeat]), ...repeatsAround(caller.live.caller)]
}

// ---- the check

/** The result of a check. `warnings` follow the prompt of the approval. */
export type Checked =
  | { readonly _tag: "cleared" }
  | { readonly _tag: "ask"; readonly warnings: ReadonlyArray<string> }
  | { readonly _tag: "refused"; readonly error: CallError }

/** A probe gets at most so many milliseconds, because the model waits. */
const patience = 10_000

/** Returns `undefined` if nothing that the conversation remembers concerns this call. */
export const check = (live: LiveRun, spec: CallSpec): Effect.Effect<Checked> | undefined => {
  const { context, engine, run } = live
  const repeat = run.opening.repeats?.[spec.index]
  const memory = isWrite(spec) ? context.watch?.root.memory : undefined
  const params = memory === undefined ? "" : paramsOf(spec)
  const others = memory?.inDoubt.filter(({ tool }) => tool === spec.tool.name) ?? []
  const succeeded = (memory?.equalTo(spec.tool.name, params) ?? []).flatMap((write) =>
    write.end === "succeeded" && memory!.remains(write) && memory!.doubtsOf(write).length === 0 ? [write.at] : []
  )
  if (repeat === undefined && others.length === 0 && succeeded.length === 0) return undefined
  const held = repeat?.doubts ?? []
  const listed = others.flatMap((write) =>
    memory!
      .doubtsOf(write)
      .filter((doubt) => !held.some(({ key, place }) => key === doubt.key && place === doubt.place))
      .map((doubt) => [doubt, write.params] as const)
  )
  return Effect.gen(function* () {
    const records = yield* recordsOf(engine, [...held, ...listed.map(([doubt]) => doubt)])
    const equal: Array<Doubt> = []
    for (const doubt of held) {
      const known = asClosed(doubt, records)
      const probed =
        known?.mayProbe === true && repeat!.then !== "run" ? yield* probe(live, spec, known, records) : known
      if (probed === undefined) memory?.ruleOut(doubt)
      else equal.push(probed)
    }
    const needsApproval = run.promptOf(spec.index) !== undefined
    if (!needsApproval && equal.length === 0) return { _tag: "cleared" }
    if (!needsApproval && repeat!.then === "check") return { _tag: "refused", error: refusalOf(equal) }
    const rest: Array<Findings["others"][number]> = []
    for (const [doubt, own] of listed) {
      const known = asClosed(doubt, records)
      if (known !== undefined && own === params) equal.push(known)
      else if (known !== undefined && known.kind !== "happened") rest.push([known, shown(spec, own)])
    }
    return { _tag: "ask", warnings: warningsOf({ equal, others: rest, succeeded }) }
  })
}

const refusalOf = (doubts: ReadonlyArray<Doubt>): CallError => {
  const { at, key, kind } = doubts.find(({ kind }) => kind === "happened") ?? doubts.at(-1)!
  return new CallError({ reason: new RepeatRefused({ key, at, hasHappened: kind === "happened" }) })
}

const shown = ({ tool: { parameters } }: CallSpec, params: string): string => {
  const text = JSON.stringify(hideMarked(parameters, sanitize(codec.of(parameters).mask(JSON.parse(params)))))
  return text.length > 200 ? `${text.slice(0, 200).toWellFormed()}…` : text
}

const idOf = (doubt: Doubt): string => entryId(doubt.session!, doubt, doubt.kind === "undo" ? "undo" : "doubt")

type BySession = ReadonlyMap<string | undefined, Records>

/** If the records cannot be read, every doubt counts as open. */
const recordsOf = ({ storage }: Engine, doubts: ReadonlyArray<Doubt>): Effect.Effect<BySession> => {
  if (storage === undefined) return Effect.succeed(new Map())
  const sessions = new Set(doubts.flatMap(({ session }) => session ?? []))
  return Effect.forEach(sessions, (id) =>
    Effect.map(readRecords(storage.home.log, id), (one) => [id, one] as const)
  ).pipe(
    Effect.orElseSucceed(() => []),
    Effect.map((all) => new Map(all))
  )
}

/** Returns `undefined` if the change is known not to be in effect. */
const asClosed = (doubt: Doubt, records: BySession): Doubt | undefined => {
  const closed = records.get(doubt.session)?.closingOf(idOf(doubt))?.as
  if (closed === "notHappened" || closed === "undone") return undefined
  const { mayProbe: _, ...known } = doubt
  return closed === undefined ? doubt : { ...known, kind: "happened" }
}

/** A "no" proves nothing while the earlier call may still act, or while somebody undoes it. */
const probe = Effect.fnUntraced(function* (
  live: LiveRun,
  spec: CallSpec,
  doubt: Doubt,
  records: BySession
): Effect.fn.Return<Doubt | undefined> {
  const { context, engine, run } = live
  const { contract, params, tool } = spec
  const isHeld = (records.get(doubt.session)?.claimedUntil(idOf(doubt)) ?? 0) > engine.instant().time
  const mayAct = context.quarantine.list().some((member) => member.mayAct && member.tool === tool.name)
  if (contract.effect === "none" || contract.probe === undefined || isHeld || mayAct) return doubt
  const asked = asks(contract.probe, { key: doubt.key, params, value: Option.none() })
  const answer = Option.getOrUndefined(yield* Effect.timeoutOption(asked, Math.min(patience, run.timeoutOf(spec))))
  if (answer !== "yes" && answer !== "no") return doubt
  if (doubt.kind === "doubt")
    yield* closeEntries(engine, [doubt], { as: answer === "yes" ? "happened" : "notHappened", through: "probe" })
  return answer === "yes" ? { ...doubt, kind: "happened" } : undefined
})

/** An entry that we fail to close stays with the runtime, and then passes to a person. */
export const closeEntries = (
  engine: Engine,
  doubts: ReadonlyArray<Doubt>,
  closing: Omit<InboxClosing, "at">
): Effect.Effect<void> => {
  const { storage } = engine
  if (storage === undefined) return Effect.void
  const entries = doubts.filter(({ kind, session }) => kind === "doubt" && session !== undefined)
  const at = engine.instant().time
  const closed = Effect.forEach(entries, (one) => close(storage.home.log, one.session!, idOf(one), { ...closing, at }))
  return storage.whileBusy(Effect.ignore(Effect.andThen(storage.flush, closed)))
}
