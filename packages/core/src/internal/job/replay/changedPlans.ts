/**
 * `ChangedPlans` lets the job of a `Program` continue where a deploy has changed its words, or added an optional call.
 *
 * - **No guess.** Nothing in two texts tells a rewording from another item of a list that no step has stored. So stored
 *   words count only under `keepsStoredWords`, with which the author promises that there is no such list.
 * - **Not another item.** Even then, the job diverges if a text has moved to another place, or if anything but prose differs.
 * - **An answer never moves to other words.** An open question is asked again. One that was answered counts as reworded
 *   only if the job has written since.
 * - **A new optional call is skipped** in a stored plan, as if it had missed its grace.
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

/** An encoded plan, or a value in its parameters. */
type Fields = { readonly [key: string]: any }

type Rewording = readonly [stored: string, current: string]

const listTexts = (root: unknown): ReadonlyArray<string> => {
  const parts = new Set([root])
  for (const part of parts)
    if (Predicate.isObjectKeyword(part)) for (const child of Object.values(part)) parts.add(child)
  return [...parts].filter(Predicate.isString)
}

/** The texts in which two values differ. Returns `undefined` if they differ in anything else. */
const listRewordings = (stored: unknown, current: unknown): ReadonlyArray<Rewording> | undefined => {
  if (stored === current) return []
  if (Predicate.isString(stored) && Predicate.isString(current)) return [[stored, current]]
  if (!Predicate.isObjectKeyword(stored) || !Predicate.isObjectKeyword(current)) return undefined
  const keys = Object.keys({ ...stored, ...current })
  const ofFields = keys.map((key) => listRewordings((stored as Fields)[key], (current as Fields)[key]))
  return ofFields.every(Predicate.isNotUndefined) ? ofFields.flat() : undefined
}

const listQuestions = (parts: ReadonlyArray<PastRunEvents>): ReadonlyArray<Question> =>
  parts
    .flatMap(eventsOf)
    .flatMap((event) => (event.type === "question" && event.question.kind === "question" ? event.question : []))

const hasEnded = (parts: ReadonlyArray<PastRunEvents>): boolean =>
  parts.flatMap(eventsOf).some((event) => event.type === "ended" && event.result !== "retry")

const hasWrite = ({ parts }: Tick): boolean =>
  parts
    .flatMap(eventsOf)
    .some((event) =>
      event.type === "ended"
        ? event.effect?.state === "committed"
        : event.type === "effect" && event.state === "committed"
    )

const movedTextAdvice =
  "a text that the job has stored at one place now comes at another, so it may belong to another item: read lists in a Session.step"

const rolledBackAdvice =
  "its question was asked again in other words, and that answer does not count for these: deploy those words again, or stop the job"

export class ChangedPlans implements ChangedPlansHost {
  private readonly ticks: ReadonlyArray<Tick>
  readonly keepsStoredWords: boolean
  /** The two sides of the rewordings so far. A text on both sides has moved. */
  private readonly oldTexts = new Set<string>()
  private readonly newTexts = new Set<string>()

  constructor(ticks: ReadonlyArray<Tick>, keepsStoredWords: boolean) {
    this.ticks = ticks
    this.keepsStoredWords = keepsStoredWords
  }

  acceptTexts(stored: unknown, current: unknown): boolean {
    const rewordings = this.keepsStoredWords ? listRewordings(stored, current) : undefined
    const isRewording = ([old, text]: Rewording): boolean =>
      isProse(old) && isProse(text) && !this.newTexts.has(old) && !this.oldTexts.has(text)
    if (rewordings?.every(isRewording) !== true) return false
    for (const [old, text] of rewordings) {
      this.oldTexts.add(old)
      this.newTexts.add(text)
    }
    return true
  }

  findMovedText(value: unknown): string | undefined {
    const hasMoved = this.oldTexts.size > 0 && listTexts(value).some((text) => this.oldTexts.has(text))
    return hasMoved ? movedTextAdvice : undefined
  }

  adapt(plan: Node, compiled: CompiledPlan, storedPlan: Json, parts: ReadonlyArray<PastRunEvents>): AdaptedPlan {
    const [current, stored] = [encodeCompiledPlan(compiled).json as Fields, storedPlan as Fields]
    const onlyAsks = plan.policy === "call" && plan.tool.contract.effect === "none"
    const isSame = isSameJson(current, stored)
    const questions = onlyAsks || !isSame ? listQuestions(parts) : []
    if (isSame)
      return this.wasAskedInOtherWords(stored, parts, questions)
        ? { _tag: "Refused", why: rolledBackAdvice }
        : { _tag: "Fits" }
    if (questions.length > 0) {
      if (onlyAsks && this.asksAgain(stored, current, parts, questions)) return { _tag: "Fits" }
      if (!hasEnded(parts) || !this.hasWrittenAfter(parts[0]!.run)) return { _tag: "Differs" }
    }
    if (plan.policy !== "all" || plan.ids === undefined || !Array.isArray(stored["all"]))
      return { _tag: "Replaced", node: this.withStoredTexts(plan, current, stored), skippedKeys: [] }
    const { children, ids } = plan
    const storedIds = new Set(stored["all"].map((child: Fields) => child["id"]))
    const isKept = (_: unknown, i: number): boolean => children[i]!.policy !== "advisory" || storedIds.has(ids[i])
    const keptPlan = { ...plan, children: children.filter(isKept), ids: ids.filter(isKept) }
    const node = this.withStoredTexts(keptPlan, { all: current["all"].filter(isKept) }, stored)
    return { _tag: "Replaced", node, skippedKeys: ids.filter((id, i) => !isKept(id, i)) }
  }

  private hasWrittenAfter(place: string): boolean {
    const lastTickOfRun = this.ticks.findLastIndex(({ parts }) => parts.some(({ run }) => run === place))
    return this.ticks.slice(lastTickOfRun + 1).some(hasWrite)
  }

  /** Whether only the words of a question differ, and a person will see the new ones, or has answered exactly those. */
  private asksAgain(
    stored: Fields,
    current: Fields,
    parts: ReadonlyArray<PastRunEvents>,
    questions: ReadonlyArray<Question>
  ): boolean {
    const rewordings = stored["call"] === current["call"] ? listRewordings(stored, current) : undefined
    const first = questions[0]!.prompt
    if (rewordings?.every(([old]) => old !== "" && first.includes(old)) !== true) return false
    const reworded = rewordings.reduce((prompt, [old, text]) => prompt.replaceAll(old, () => text), first)
    return !hasEnded(parts) || reworded === questions.at(-1)!.prompt
  }

  /** After a roll-back, the plan is the stored one again, although its answer belongs to the words of the other release. */
  private wasAskedInOtherWords(
    stored: Fields,
    parts: ReadonlyArray<PastRunEvents>,
    questions: ReadonlyArray<Question>
  ): boolean {
    const [first, last] = [questions[0], questions.at(-1)]
    if (first === undefined || last?.warning === undefined || first.id !== last.id || !hasEnded(parts)) return false
    return listTexts(stored["params"]).some((text) => first.prompt.includes(text) && !last.prompt.includes(text))
  }

  /** Gives each call whose parameters are only reworded those of the log. */
  private withStoredTexts(node: Node, current: Fields, stored: Fields | undefined): Node {
    const key = childKeyByPolicy[node.policy]!
    if ("children" in node)
      return {
        ...node,
        children: node.children.map((child, i) => this.withStoredTexts(child, current[key][i], stored?.[key]?.[i]))
      }
    if ("node" in node) return { ...node, node: this.withStoredTexts(node.node, current[key], stored?.[key]) }
    if (node.policy !== "call" || node.inline || stored === undefined || stored["call"] !== current["call"]) return node
    const isReworded =
      !isSameJson(current["params"], stored["params"]) && this.acceptTexts(stored["params"], current["params"])
    const { inline, options, policy, tool } = node
    return isReworded ? { policy, tool, params: stored["params"], encoded: true, inline, options } : node
  }
}
