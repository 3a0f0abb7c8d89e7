/**
 * Lets the job of a `Program` continue after a deploy has reworded its texts, or has added an optional call.
 *
 * A job has sent "Your order is on its way", and now waits. A deploy changes that text to "Your order has shipped". The
 * replay then makes another plan than the log has, which normally ends the job with `Diverged`. Under
 * `onReworded: "keepStored"`, the replay uses the stored text instead.
 *
 * - **No guess.** Two texts also differ if the job loops over a list that no step has stored, and that list has changed.
 *   Nothing in the texts tells these cases apart. So stored texts count only under that option, with which the author
 *   promises that there is no such list.
 * - **Not another item.** Even then, the job diverges if a text has moved to another call, or if anything but prose differs.
 * - **An answer never moves to other words.** An open question is asked again in the new words. One that was answered
 *   counts as reworded only if the job has written since.
 * - **A new optional call is skipped** in a stored plan, as if it had been too slow for `Plan.advisory`.
 *
 * Nothing is stored, so each replay decides again.
 */
import * as Predicate from "effect/Predicate"
import type { Json } from "effect/Schema"
import { isSameJson } from "../../data/json/json.ts"
import type { AdaptedPlan, ChangedPlansHost } from "../../engine/job/state/changedPlansHost.ts"
import type { PastRunEvents, Tick } from "../../log/encode.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { encodeCompiledPlan } from "../../plan/encode.ts"
import { childKeyByPolicy, type CompiledPlan, type Node } from "../../plan/node.ts"
import type { Question } from "../../../Question.ts"
import { isProse } from "../recovery/otherPlan.ts"

/**
 * A node of a plan as JSON, or a value in its parameters. A call is `{ call: toolName, params }`, and a policy has its
 * children under its name, as in `{ all: [...] }`.
 */
type JsonObject = { readonly [key: string]: any }

/** What the log has of one run, tick by tick. */
type StoredEvents = ReadonlyArray<PastRunEvents>

interface ChangedText {
  readonly oldText: string
  readonly newText: string
}

const movedTextAdvice =
  "a text that the job has stored at one place now comes at another, so it may belong to another item: read lists in a Session.step"

const rolledBackAdvice =
  "its question was asked again in other words, and that answer does not count for these: deploy those words again, or stop the job"

export class ChangedPlans implements ChangedPlansHost {
  private readonly ticks: ReadonlyArray<Tick>
  /** Whether the `Program` has `onReworded: "keepStored"`. */
  readonly keepsStoredWords: boolean
  /** The two sides of the rewordings that this replay has accepted. A text that comes on both sides has moved. */
  private readonly oldTexts = new Set<string>()
  private readonly newTexts = new Set<string>()

  constructor(ticks: ReadonlyArray<Tick>, keepsStoredWords: boolean) {
    this.ticks = ticks
    this.keepsStoredWords = keepsStoredWords
  }

  /**
   * Compares today's plan for a run with the stored one. The result says whether the run continues with today's plan
   * (`Fits`) or an adapted one (`Replaced`), or the job diverges (`Differs`, or `Refused` with advice).
   */
  adapt(plan: Node, compiled: CompiledPlan, storedPlan: Json, events: StoredEvents): AdaptedPlan {
    const current = encodeCompiledPlan(compiled).json as JsonObject
    const stored = storedPlan as JsonObject
    // only a single call that changes nothing, such as a step that asks a person, may ask its question again
    const mayAskAgain = plan.policy === "call" && plan.tool.contract.effect === "none"
    if (isSameJson(current, stored)) {
      const isRolledBack = mayAskAgain && wasAnsweredInOtherWords(stored, events)
      return isRolledBack ? { _tag: "Refused", why: rolledBackAdvice } : { _tag: "Fits" }
    }
    const hasAskedPerson = listQuestions(events).length > 0
    if (hasAskedPerson) {
      if (mayAskAgain && canAskInNewWords(stored, current, events)) return { _tag: "Fits" }
      const hasActedOnAnswer = hasCallEnded(events) && this.hasWrittenAfterRun(events[0]!.run)
      if (!hasActedOnAnswer) return { _tag: "Differs" }
    }
    return this.adaptToStoredPlan(plan, current, stored)
  }

  /** Returns whether the job continues with the stored value, because the current one only rewords it. Remembers its texts then. */
  acceptTexts(stored: unknown, current: unknown): boolean {
    if (!this.keepsStoredWords) return false
    const changes = listChangedTexts(stored, current)
    if (changes === undefined || !changes.every((change) => this.isRewording(change))) return false
    for (const { newText, oldText } of changes) {
      this.oldTexts.add(oldText)
      this.newTexts.add(newText)
    }
    return true
  }

  /**
   * If this value has a text that we took for reworded earlier, then that text has only moved, as the items of a list do.
   * Returns why the job must diverge then.
   */
  findMovedText(value: unknown): string | undefined {
    const hasMoved = this.oldTexts.size > 0 && listTexts(value).some((text) => this.oldTexts.has(text))
    return hasMoved ? movedTextAdvice : undefined
  }

  private isRewording({ newText, oldText }: ChangedText): boolean {
    const hasMoved = this.newTexts.has(oldText) || this.oldTexts.has(newText)
    return isProse(oldText) && isProse(newText) && !hasMoved
  }

  /** Drops the new optional calls, and restores the stored texts. If the plan still differs, the job diverges later. */
  private adaptToStoredPlan(plan: Node, current: JsonObject, stored: JsonObject): AdaptedPlan {
    // We can tell which calls are new only in a `Plan.all` whose children have names.
    if (plan.policy !== "all" || plan.ids === undefined || !Array.isArray(stored["all"]))
      return { _tag: "Replaced", node: this.withStoredTexts(plan, current, stored), skippedKeys: [] }
    const { children, ids } = plan
    const storedIds = new Set(stored["all"].map((child: JsonObject) => child["id"]))
    const isNewOptionalCall = (index: number): boolean =>
      children[index]!.policy === "advisory" && !storedIds.has(ids[index])
    const isKept = (_: unknown, index: number): boolean => !isNewOptionalCall(index)
    const keptPlan = { ...plan, children: children.filter(isKept), ids: ids.filter(isKept) }
    const node = this.withStoredTexts(keptPlan, { all: current["all"].filter(isKept) }, stored)
    return { _tag: "Replaced", node, skippedKeys: ids.filter((_, index) => isNewOptionalCall(index)) }
  }

  /** Gives each call whose parameters are only reworded those of the log. `current` is `node` as JSON. */
  private withStoredTexts(node: Node, current: JsonObject, stored: JsonObject | undefined): Node {
    const key = childKeyByPolicy[node.policy]!
    // a policy has a list of children, or a single `node`
    if ("children" in node)
      return {
        ...node,
        children: node.children.map((child, i) => this.withStoredTexts(child, current[key][i], stored?.[key]?.[i]))
      }
    if ("node" in node) return { ...node, node: this.withStoredTexts(node.node, current[key], stored?.[key]) }
    // an inline call is an Effect in the plan, which has no parameters to restore
    if (node.policy !== "call" || node.inline) return node
    if (stored === undefined || !callsSameTool(stored, current)) return node
    const isReworded =
      !isSameJson(current["params"], stored["params"]) && this.acceptTexts(stored["params"], current["params"])
    if (!isReworded) return node
    const { inline, options, policy, tool } = node
    // `encoded` says that the parameters are JSON, which the tool's schema has yet to decode
    return { policy, tool, params: stored["params"], encoded: true, inline, options }
  }

  private hasWrittenAfterRun(place: string): boolean {
    const lastTickOfRun = this.ticks.findLastIndex(({ parts: eventsByRun }) =>
      eventsByRun.some(({ run }) => run === place)
    )
    return this.ticks.slice(lastTickOfRun + 1).some(hasCommittedWrite)
  }
}

const callsSameTool = (stored: JsonObject, current: JsonObject): boolean => stored["call"] === current["call"]

// ---- questions

/** Whether only the words of a question differ, and a person will see the new ones, or has answered exactly those. */
const canAskInNewWords = (stored: JsonObject, current: JsonObject, events: StoredEvents): boolean => {
  const changes = callsSameTool(stored, current) ? listChangedTexts(stored, current) : undefined
  if (changes === undefined) return false
  const questions = listQuestions(events)
  const firstPrompt = questions[0]!.prompt
  const changesOnlyPrompt = changes.every(({ oldText }) => oldText !== "" && firstPrompt.includes(oldText))
  if (!changesOnlyPrompt) return false
  const isStillOpen = !hasCallEnded(events)
  if (isStillOpen) return true
  let newPrompt = firstPrompt
  // pass a function, because a `$` in a replacement string has a special meaning
  for (const { newText, oldText } of changes) newPrompt = newPrompt.replaceAll(oldText, () => newText)
  return newPrompt === questions.at(-1)!.prompt
}

/**
 * A deploy has reworded a question, a person has answered it, and the deploy was rolled back. The plan is then the stored
 * one again, although its answer belongs to the words of the other release.
 */
const wasAnsweredInOtherWords = (stored: JsonObject, events: StoredEvents): boolean => {
  const questions = listQuestions(events)
  const first = questions[0]
  const last = questions.at(-1)
  if (first === undefined || last === undefined) return false
  // a question that is asked again keeps its id, and warns the person that it has changed
  const wasAskedAgain = last.id === first.id && last.warning !== undefined
  if (!wasAskedAgain || !hasCallEnded(events)) return false
  return listTexts(stored["params"]).some((text) => first.prompt.includes(text) && !last.prompt.includes(text))
}

/** The questions of the run's handlers, without approvals. */
const listQuestions = (events: StoredEvents): ReadonlyArray<Question> =>
  events
    .flatMap(eventsOf)
    .flatMap((event) => (event.type === "question" && event.question.kind === "question" ? event.question : []))

const hasCallEnded = (events: StoredEvents): boolean =>
  events.flatMap(eventsOf).some((event) => event.type === "ended" && event.result !== "retry")

/** The log has a write in the end of its attempt, or in an event `effect` of its own. */
const hasCommittedWrite = (tick: Tick): boolean =>
  tick.parts.flatMap(eventsOf).some((event) => {
    if (event.type === "ended") return event.effect?.state === "committed"
    return event.type === "effect" && event.state === "committed"
  })

// ---- texts

/** The texts in which two values differ. Returns `undefined` if they differ in anything else. */
const listChangedTexts = (stored: unknown, current: unknown): ReadonlyArray<ChangedText> | undefined => {
  if (stored === current) return []
  if (Predicate.isString(stored) && Predicate.isString(current)) return [{ oldText: stored, newText: current }]
  if (!Predicate.isObjectKeyword(stored) || !Predicate.isObjectKeyword(current)) return undefined
  const keys = Object.keys({ ...stored, ...current })
  const changesByField = keys.map((key) => listChangedTexts((stored as JsonObject)[key], (current as JsonObject)[key]))
  return changesByField.every(Predicate.isNotUndefined) ? changesByField.flat() : undefined
}

/** All texts in a value, at any depth. */
const listTexts = (root: unknown): ReadonlyArray<string> => {
  // a loop over a `Set` also visits the values that it adds, and each only once
  const values = new Set([root])
  for (const value of values)
    if (Predicate.isObjectKeyword(value)) for (const child of Object.values(value)) values.add(child)
  return [...values].filter(Predicate.isString)
}
