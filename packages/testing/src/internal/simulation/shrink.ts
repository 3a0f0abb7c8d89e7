/**
 * Yields smaller scenarios, largest cuts first. A cut never makes a tool dishonest: none acts under a contract that says it only reads. The plan
 * may become invalid, so the caller must decode it.
 */
import * as Predicate from "effect/Predicate"
import type { Move, Scenario, SessionScenario } from "../../Arbitraries.ts"

type Json = { readonly [key: string]: unknown }
type Path = ReadonlyArray<string | number>

const isObject = (u: unknown): u is Json => Predicate.isObject(u)

/** Keys whose values are lists of children, and keys whose values are single nodes. */
const lists = ["all", "of", "firstSuccess"]
const singles = ["advisory", "settled", "atomic", "of"]
const optional = [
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

export function* smaller(scenario: Scenario): Generator<Scenario> {
  const { interruption, plan, schedule, tools, ...rest } = scenario
  const node = (plan as Json).plan as Json
  const withPlan = (node: unknown): Scenario => ({ ...scenario, plan: { ...(plan as object), plan: node as never } })

  for (const [path, at] of nodes(node)) {
    for (const inner of innerNodes(at)) yield withPlan(put(node, path, keepId(at, inner)))
  }
  for (const [path, at] of nodes(node)) {
    for (const key of lists) {
      const list = at[key]
      if (!Array.isArray(list)) continue
      for (let i = 0; i < list.length; i++) {
        const quorum =
          typeof at.quorum === "number" ? { quorum: Math.max(1, Math.min(at.quorum, list.length - 1)) } : {}
        yield withPlan(put(node, path, { ...at, ...quorum, [key]: list.toSpliced(i, 1) }))
      }
    }
  }
  if (interruption !== undefined) yield { ...rest, plan, schedule, tools }
  const { callStops = [] } = scenario
  for (const i of callStops.keys()) yield { ...scenario, callStops: callStops.toSpliced(i, 1) }
  if (schedule.order !== "plain" || Object.keys(schedule).length > 2) {
    yield { ...scenario, schedule: { order: "plain", seed: 0 } }
    const { changes: _, yields: __, ...simpler } = schedule
    if (Object.keys(schedule).length > 2) yield { ...scenario, schedule: simpler }
  }
  for (const key of ["drain", "undo", "concurrency"])
    if (key in (plan as Json)) yield { ...scenario, plan: without(plan as Json, key) as never }

  for (const [path, at] of nodes(node)) {
    if (typeof at.call !== "string") {
      for (const key of ["agree", "grace"]) if (key in at) yield withPlan(put(node, path, without(at, key)))
      continue
    }
    if (!isPlain(at.params)) yield withPlan(put(node, path, { ...at, params: { then: "answer" } }))
    if (at.call !== "reads" && !/"(commit|gate|detach)"/.test(JSON.stringify(at.params))) {
      yield withPlan(put(node, path, { ...at, call: "reads" }))
    }
    const { params } = at
    if (isObject(params) && isObject(params.plan)) {
      // replace a sub-agent by a plain call, or shrink its plan
      yield withPlan(put(node, path, { ...at, call: "reads", params: { then: "answer" } }))
      for (const next of smaller({ tools, plan: params.plan as never, schedule: { order: "plain", seed: 0 } }))
        if (next.tools === tools) yield withPlan(put(node, path, { ...at, params: { ...params, plan: next.plan } }))
      if ("second" in params) {
        const { second, ...single } = params
        yield withPlan(put(node, path, { ...at, params: single }))
        yield withPlan(put(node, path, { ...at, params: { ...single, plan: second } }))
      }
    }
    if (isObject(params) && Array.isArray(params.attempts)) {
      for (const one of params.attempts as ReadonlyArray<unknown>)
        yield withPlan(put(node, path, { ...at, params: one }))
    }
  }
  for (const [path, at] of objects(node, [])) {
    for (const key of optional) if (key in at) yield withPlan(put(node, path, without(at, key)))
    // without `does`, the gate commits; detached work would commit outside the gate, so it keeps its `does`
    if ("does" in at && at.then === "gate") yield withPlan(put(node, path, without(at, "does")))
    // drop the question, and keep what follows it
    if (at.then === "ask" && isObject(at.next)) {
      const { expires: _, must: __, times: ___, ...how } = at
      yield withPlan(put(node, path, keepHow(how, at.next)))
    }
    // keep only one of two parallel parts
    if (isObject(at.does) && isObject(at.next) && at.then === "beside") {
      yield withPlan(put(node, path, keepHow(at, at.does)))
      yield withPlan(put(node, path, keepHow(at, at.next)))
    }
    for (const [key, value] of Object.entries(at)) {
      if (typeof value !== "number" || value <= 0 || key === "quorum" || key === "value") continue
      for (const less of value > 100 ? [100, 10] : value > 10 ? [10] : [])
        yield withPlan(put(node, path, { ...at, [key]: less }))
    }
  }
  for (const name of Object.keys(tools)) {
    if (!JSON.stringify(node).includes(`"call":"${name}"`)) yield { ...scenario, tools: without(tools, name) as never }
    else {
      const { drives: _, ...plain } = tools[name]!
      const { approval: __, ...free } = tools[name]!
      if (tools[name]!.drives !== undefined) yield { ...scenario, tools: { ...tools, [name]: plain } }
      if (tools[name]!.approval !== undefined) yield { ...scenario, tools: { ...tools, [name]: free } }
    }
  }
}

/** Smaller sessions: fewer moves, smaller plans, fewer limits. */
export function* smallerSession(scenario: SessionScenario): Generator<SessionScenario> {
  const { planner, schedule, session, tools } = scenario
  const withMove = (i: number, move: Move): SessionScenario => ({ ...scenario, planner: planner.with(i, move) })
  for (let i = 0; i < planner.length; i++) yield { ...scenario, planner: planner.toSpliced(i, 1) }
  for (const key of Object.keys(session)) yield { ...scenario, session: without(session, key) }
  for (const [path, at] of objects(session, [])) {
    if (path.length > 0)
      for (const key of Object.keys(at)) yield { ...scenario, session: put(session, path, without(at, key)) as never }
  }
  if (schedule.order !== "plain") yield { ...scenario, schedule: { order: "plain", seed: 0 } }
  for (const [i, { plan, ...move }] of planner.entries()) {
    if (move.despite !== undefined) yield withMove(i, { ...move, plan: plan!, despite: false })
    if (plan === undefined) continue
    const alone = { tools, plan, schedule: { order: "plain", seed: 0 } } as const
    for (const next of smaller(alone)) if (next.tools === tools) yield withMove(i, { ...move, plan: next.plan })
    for (const key of ["budget"])
      if (key in (plan as Json)) yield withMove(i, { ...move, plan: without(plan as Json, key) as never })
  }
  const text = JSON.stringify(planner)
  for (const [name, tool] of Object.entries(tools)) {
    if (!text.includes(`"call":"${name}"`)) yield { ...scenario, tools: without(tools, name) as never }
    for (const key of ["drives", "cost"])
      if (key in tool) yield { ...scenario, tools: { ...tools, [name]: without(tool, key) as never } }
  }
}

/** Keeps the settings of the outer step. */
const keepHow = (step: Json, inner: Json): Json => {
  const { after: _, does: __, next: ___, then: ____, ...how } = step
  return { ...how, ...inner }
}

const isPlain = (params: unknown): boolean => JSON.stringify(params) === '{"then":"answer"}'

const without = (object: Json, key: string): Json =>
  Object.fromEntries(Object.entries(object).filter(([k]) => k !== key))

/** Puts a child in the place of its parent, with the id of that place. */
const keepId = (place: Json, { id: _, ...inner }: Json): Json => ("id" in place ? { id: place.id, ...inner } : inner)

const innerNodes = (node: Json): ReadonlyArray<Json> => [
  ...lists
    .flatMap((key) => (Array.isArray(node[key]) ? (node[key] as Array<Json>) : []))
    .filter((n) => !("advisory" in n)),
  ...singles.flatMap((key) => (isObject(node[key]) ? [node[key]] : []))
]

/** All nodes of a plan with their paths, outer ones first. */
function* nodes(node: Json, path: Path = []): Generator<readonly [Path, Json]> {
  yield [path, node]
  for (const key of lists) {
    const list = node[key]
    if (Array.isArray(list)) for (let i = 0; i < list.length; i++) yield* nodes(list[i] as Json, [...path, key, i])
  }
  for (const key of singles) {
    const inner = node[key]
    if (isObject(inner)) yield* nodes(inner, [...path, key])
  }
}

function* objects(value: unknown, path: Path): Generator<readonly [Path, Json]> {
  if (Array.isArray(value)) for (let i = 0; i < value.length; i++) yield* objects(value[i], [...path, i])
  if (!isObject(value)) return
  yield [path, value]
  for (const [key, inner] of Object.entries(value)) yield* objects(inner, [...path, key])
}

const put = (value: unknown, [first, ...rest]: Path, by: unknown): unknown => {
  if (first === undefined) return by
  if (Array.isArray(value)) return value.with(first as number, put(value[first as number], rest, by))
  return { ...(value as Json), [first]: put((value as Json)[first], rest, by) }
}
