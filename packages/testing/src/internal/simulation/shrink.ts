/**
 * Yields smaller scenarios, largest cuts first. A cut never makes a tool dishonest: none acts under a contract that says it only reads. The plan
 * may become invalid, so the caller must decode it.
 *
 * The parameters of a call script its zoo tool: `then` names a step, `does` is a step inside it, and `next` is the step after it.
 */
import * as Predicate from "effect/Predicate"
import type { Move, Scenario, SessionScenario } from "../../Arbitraries.ts"

type Json = { readonly [key: string]: unknown }
type Path = ReadonlyArray<string | number>

const isObject = (u: unknown): u is Json => Predicate.isObject(u)

/** Keys whose values are lists of child nodes. */
const childListKeys = ["all", "of", "firstSuccess"]
/** Keys whose values are single child nodes. */
const singleChildKeys = ["advisory", "settled", "atomic", "of"]
/** Keys that a node or a behaviour can do without. */
const optionalKeys = [
  "retry",
  "timeout",
  "agree",
  "grace",
  "stagger",
  "onStop",
  "cleanup",
  "deaf",
  "value",
  "surplus",
  "undo",
  "probe",
  "spend",
  "strict",
  "next",
  "after",
  "times",
  "expires",
  "must"
]

export function* shrinkScenario(scenario: Scenario): Generator<Scenario> {
  const { interruption, plan, schedule, tools, ...rest } = scenario
  const root = (plan as Json).plan as Json
  const withPlan = (node: unknown): Scenario => ({ ...scenario, plan: { ...(plan as object), plan: node as never } })

  for (const [path, target] of walkNodes(root)) {
    for (const inner of hoistableChildren(target))
      yield withPlan(replaceAtPath(root, path, withIdOfParent(target, inner)))
  }
  for (const [path, target] of walkNodes(root)) {
    for (const key of childListKeys) {
      const list = target[key]
      if (!Array.isArray(list)) continue
      for (let i = 0; i < list.length; i++) {
        const quorum = fitQuorum(target, list.length - 1)
        yield withPlan(replaceAtPath(root, path, { ...target, ...quorum, [key]: list.toSpliced(i, 1) }))
      }
    }
  }
  if (interruption !== undefined) yield { ...rest, plan, schedule, tools }
  const { callStops = [] } = scenario
  for (const i of callStops.keys()) yield { ...scenario, callStops: callStops.toSpliced(i, 1) }
  // every schedule has `order` and `seed`
  const hasScheduleOptions = Object.keys(schedule).length > 2
  if (schedule.order !== "plain" || hasScheduleOptions) {
    yield { ...scenario, schedule: { order: "plain", seed: 0 } }
    const { changes: _, yields: __, ...withoutOptions } = schedule
    if (hasScheduleOptions) yield { ...scenario, schedule: withoutOptions }
  }
  for (const key of ["drain", "undo", "concurrency"])
    if (key in (plan as Json)) yield { ...scenario, plan: omitKey(plan as Json, key) as never }

  for (const [path, target] of walkNodes(root)) {
    if (typeof target.call !== "string") {
      for (const key of ["agree", "grace"])
        if (key in target) yield withPlan(replaceAtPath(root, path, omitKey(target, key)))
      continue
    }
    if (!answersAtOnce(target.params))
      yield withPlan(replaceAtPath(root, path, { ...target, params: { then: "answer" } }))
    // every generated scenario has the read-only tool "reads", which may replace a tool that changes nothing
    if (target.call !== "reads" && !mayCommit(target.params)) {
      yield withPlan(replaceAtPath(root, path, { ...target, call: "reads" }))
    }
    const { params } = target
    if (isObject(params) && isObject(params.plan)) {
      // replace a sub-agent by a plain call, or shrink its plan
      yield withPlan(replaceAtPath(root, path, { ...target, call: "reads", params: { then: "answer" } }))
      for (const candidate of shrinkScenario({
        tools,
        plan: params.plan as never,
        schedule: { order: "plain", seed: 0 }
      }))
        if (candidate.tools === tools)
          yield withPlan(replaceAtPath(root, path, { ...target, params: { ...params, plan: candidate.plan } }))
      // of the two plans of a composite tool, keep one
      if ("second" in params) {
        const { second, ...withoutSecondPlan } = params
        yield withPlan(replaceAtPath(root, path, { ...target, params: withoutSecondPlan }))
        yield withPlan(replaceAtPath(root, path, { ...target, params: { ...withoutSecondPlan, plan: second } }))
      }
    }
    if (isObject(params) && Array.isArray(params.attempts)) {
      for (const attemptBehaviour of params.attempts as ReadonlyArray<unknown>)
        yield withPlan(replaceAtPath(root, path, { ...target, params: attemptBehaviour }))
    }
  }
  for (const [path, target] of walkObjects(root, [])) {
    for (const key of optionalKeys) if (key in target) yield withPlan(replaceAtPath(root, path, omitKey(target, key)))
    // without `does`, the gate commits; detached work would commit outside the gate, so it keeps its `does`
    if ("does" in target && target.then === "gate") yield withPlan(replaceAtPath(root, path, omitKey(target, "does")))
    // drop the question, and keep what follows it
    if (target.then === "ask" && isObject(target.next)) {
      const { expires: _, must: __, times: ___, ...settings } = target
      yield withPlan(replaceAtPath(root, path, withOuterSettings(settings, target.next)))
    }
    // keep only one of two parallel parts
    if (isObject(target.does) && isObject(target.next) && target.then === "beside") {
      yield withPlan(replaceAtPath(root, path, withOuterSettings(target, target.does)))
      yield withPlan(replaceAtPath(root, path, withOuterSettings(target, target.next)))
    }
    for (const [key, value] of Object.entries(target)) {
      if (typeof value !== "number" || value <= 0 || key === "quorum" || key === "value") continue
      for (const smallerValue of [100, 10].filter((roundNumber) => roundNumber < value))
        yield withPlan(replaceAtPath(root, path, { ...target, [key]: smallerValue }))
    }
  }
  for (const name of Object.keys(tools)) {
    if (!JSON.stringify(root).includes(`"call":"${name}"`)) yield { ...scenario, tools: omitKey(tools, name) as never }
    else {
      const { drives: _, ...asEffectTool } = tools[name]!
      const { approval: __, ...withoutApproval } = tools[name]!
      if (tools[name]!.drives !== undefined) yield { ...scenario, tools: { ...tools, [name]: asEffectTool } }
      if (tools[name]!.approval !== undefined) yield { ...scenario, tools: { ...tools, [name]: withoutApproval } }
    }
  }
}

/** Smaller sessions: fewer moves, smaller plans, fewer limits. */
export function* shrinkSession(scenario: SessionScenario): Generator<SessionScenario> {
  const { planner, schedule, session, tools } = scenario
  const withMove = (i: number, move: Move): SessionScenario => ({ ...scenario, planner: planner.with(i, move) })
  for (let i = 0; i < planner.length; i++) yield { ...scenario, planner: planner.toSpliced(i, 1) }
  for (const key of Object.keys(session)) yield { ...scenario, session: omitKey(session, key) }
  for (const [path, target] of walkObjects(session, [])) {
    if (path.length > 0)
      for (const key of Object.keys(target))
        yield { ...scenario, session: replaceAtPath(session, path, omitKey(target, key)) as never }
  }
  if (schedule.order !== "plain") yield { ...scenario, schedule: { order: "plain", seed: 0 } }
  for (const [i, { plan, ...move }] of planner.entries()) {
    if (move.despite !== undefined) yield withMove(i, { ...move, plan: plan!, despite: false })
    if (plan === undefined) continue
    const planScenario = { tools, plan, schedule: { order: "plain", seed: 0 } } as const
    for (const candidate of shrinkScenario(planScenario))
      if (candidate.tools === tools) yield withMove(i, { ...move, plan: candidate.plan })
    for (const key of ["budget"])
      if (key in (plan as Json)) yield withMove(i, { ...move, plan: omitKey(plan as Json, key) as never })
  }
  const plannerJson = JSON.stringify(planner)
  for (const [name, tool] of Object.entries(tools)) {
    if (!plannerJson.includes(`"call":"${name}"`)) yield { ...scenario, tools: omitKey(tools, name) as never }
    for (const key of ["drives", "cost"])
      if (key in tool) yield { ...scenario, tools: { ...tools, [name]: omitKey(tool, key) as never } }
  }
}

/** Replaces a step by one inside it. Keeps the settings of the outer step, such as `deaf` and `onStop`. */
const withOuterSettings = (step: Json, inner: Json): Json => {
  const { after: _, does: __, next: ___, then: ____, ...settings } = step
  return { ...settings, ...inner }
}

const mayCommit = (params: unknown): boolean => /"(commit|gate|detach)"/.test(JSON.stringify(params))

const answersAtOnce = (params: unknown): boolean => JSON.stringify(params) === '{"then":"answer"}'

const omitKey = (object: Json, key: string): Json =>
  Object.fromEntries(Object.entries(object).filter(([k]) => k !== key))

/** Returns a child with the id of its parent, so that it can replace the parent. */
const withIdOfParent = (parent: Json, { id: _, ...inner }: Json): Json =>
  "id" in parent ? { id: parent.id, ...inner } : inner

const hoistableChildren = (node: Json): ReadonlyArray<Json> => [
  ...childListKeys
    .flatMap((key) => (Array.isArray(node[key]) ? (node[key] as Array<Json>) : []))
    .filter((n) => !("advisory" in n)),
  ...singleChildKeys.flatMap((key) => (isObject(node[key]) ? [node[key]] : []))
]

/** All nodes of a plan with their paths, outer ones first. */
function* walkNodes(node: Json, path: Path = []): Generator<readonly [Path, Json]> {
  yield [path, node]
  for (const key of childListKeys) {
    const list = node[key]
    if (Array.isArray(list)) for (let i = 0; i < list.length; i++) yield* walkNodes(list[i] as Json, [...path, key, i])
  }
  for (const key of singleChildKeys) {
    const inner = node[key]
    if (isObject(inner)) yield* walkNodes(inner, [...path, key])
  }
}

function* walkObjects(value: unknown, path: Path): Generator<readonly [Path, Json]> {
  if (Array.isArray(value)) for (let i = 0; i < value.length; i++) yield* walkObjects(value[i], [...path, i])
  if (!isObject(value)) return
  yield [path, value]
  for (const [key, inner] of Object.entries(value)) yield* walkObjects(inner, [...path, key])
}

const replaceAtPath = (value: unknown, [first, ...rest]: Path, replacement: unknown): unknown => {
  if (first === undefined) return replacement
  if (Array.isArray(value)) return value.with(first as number, replaceAtPath(value[first as number], rest, replacement))
  return { ...(value as Json), [first]: replaceAtPath((value as Json)[first], rest, replacement) }
}

/** The settings that keep a quorum reachable with fewer children. Empty for any other node. */
const fitQuorum = (
  { atLeast, quorum }: Readonly<Record<string, unknown>>,
  childCount: number
): Record<string, number> => {
  if (typeof atLeast === "number") return { atLeast: Math.min(atLeast, childCount) }
  return typeof quorum === "number" ? { quorum: Math.max(1, Math.min(quorum, childCount)) } : {}
}
