/**
 * Reads the calls of one turn, and makes their results from the report of the fan-out. Every id gets exactly one
 * result. An invalid call (an unknown tool, parameters that do not fit, a faulty plan) gets its result at once, and the
 * others run.
 */
import { ExactJson, Plan, PlanDocument, Report, type Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Call } from "../Agent.ts"
import { maxDepth, type ModelCall, modelOutput, type Output, type Prompt, type Result, textPart } from "./ai.ts"
import { caveatOf, explain, type Explanation, faulty, gravity, isSuccess, notRun } from "./explain.ts"
import { unwrapped } from "./provider/schemas.ts"
import { readableIn } from "./readable.ts"
import { faultOf, isCutOff } from "./received.ts"
import type { Rules } from "./rules.ts"
import { type AgentTools, fanoutName, policyName } from "./tools.ts"

/** A valid call. */
export interface Planned extends Call {
  /** The id of the call in the default plan. */
  readonly key: string
  /** The settings of a plan that the model wrote. */
  readonly settings: PlanDocument.Settings | undefined
}

export interface Turn {
  readonly tools: AgentTools["byName"]
  readonly calls: ReadonlyArray<ModelCall>
  readonly rules: Rules
  readonly planned: ReadonlyArray<Planned>
  /** The results of calls that do not run, by id. */
  readonly refused: ReadonlyMap<string, Explanation>
}

const isRecord = (u: unknown): u is { readonly [key: string]: unknown } =>
  typeof u === "object" && u !== null && !Array.isArray(u)

const isTooDeep = (json: unknown, depth = 0): boolean =>
  depth > maxDepth ||
  (typeof json === "object" && json !== null && Object.values(json).some((inner) => isTooDeep(inner, depth + 1)))

/** `fixed` holds the application's settings, which the model's plan must not override. */
export const readTurn = (
  tools: AgentTools,
  calls: ReadonlyArray<ModelCall>,
  rules: Rules,
  fixed: PlanDocument.Settings = {}
): Effect.Effect<Turn> =>
  Effect.gen(function* () {
    const planned: Array<Planned> = []
    const refused = new Map<string, Explanation>()
    const keys = new Set<string>()
    for (const call of calls) {
      const read = yield* readCall(tools, call, keyOf(call, keys), rules)
      if ("outcome" in read) refused.set(call.id, read)
      else planned.push(read)
    }
    // Settings apply to the whole fan-out, so they need a turn of their own.
    const kept = planned.filter((call) => {
      const set = call.settings === undefined ? [] : Object.keys(call.settings)
      const taken = set.filter((name) => fixed[name as keyof typeof fixed] !== undefined).join(", ")
      if (taken === "" && (set.length === 0 || planned.length === 1)) return true
      const names = set.join(", ")
      const why =
        taken === ""
          ? `${names} would apply to all calls of this turn. Leave out ${names}, or make this call in a turn of its own.`
          : `the application has already set ${taken}. Leave out ${taken}.`
      refused.set(call.id, notRun(why))
      return false
    })
    return { tools: tools.byName, calls, rules, planned: kept, refused }
  })

/** The turn without some of its calls, which get these results. */
export const without = (turn: Turn, refused: ReadonlyMap<string, Explanation>): Turn => ({
  ...turn,
  planned: turn.planned.filter(({ id }) => !refused.has(id)),
  refused: new Map([...turn.refused, ...refused])
})

/** Uses the provider's id as the id in the plan if the plan format allows it, and if it is still free. */
const keyOf = ({ id }: ModelCall, taken: Set<string>): string => {
  const isValid = /^[A-Za-z_][\w.-]{0,127}$/.test(id) && !["__proto__", "constructor", "prototype"].includes(id)
  let key = isValid ? id : `call_${taken.size + 1}`
  while (taken.has(key)) key += "_"
  taken.add(key)
  return key
}

const readCall = (
  tools: AgentTools,
  call: ModelCall,
  key: string,
  rules: Rules
): Effect.Effect<Planned | Explanation> => {
  const { exact, id, name, rounded } = call
  const params = exact === undefined ? call.params : ExactJson.parse(exact)
  if (rounded !== undefined) return Effect.succeed(notRun(mayBeRounded(rounded)))
  if (typeof params === "string") {
    const why = isCutOff(params)
      ? `the arguments end too early: ${faultOf(params)}. If your answer was cut off, make fewer or shorter calls at a time`
      : `the arguments are not JSON: ${faultOf(params)}. Write them again, and escape " and line breaks in text`
    return Effect.succeed(notRun(why))
  }
  if (isTooDeep(params))
    return Effect.succeed(notRun(`the parameters nest more than ${maxDepth} levels deep. Make them flatter.`))
  if (tools.hasFanout && name === fanoutName) return readPlan(tools, id, key, params, rules)
  const tool = tools.byName.get(name)
  if (tool === undefined) {
    const names = [...tools.byName.keys(), ...(tools.hasFanout ? [fanoutName] : [])]
    const available = names.length === 0 ? "There are no tools" : `Available tools: ${names.join(", ")}`
    return Effect.succeed(notRun(`there is no tool named ${JSON.stringify(name)}. ${available}`))
  }
  const { policy, rest } = tools.withPolicy.has(name) ? splitPolicy(params) : { policy: undefined, rest: params }
  if (policy !== undefined && policy !== "essential" && policy !== "advisory")
    return Effect.succeed(
      notRun(`${policyName} must be "essential", "advisory" or absent, got ${ExactJson.stringify(policy)}`)
    )
  const plain = rules > 1 ? unwrapped(tool, rest) : rest
  const encoded = tools.inStrictMode.has(name) ? underRules(rules, tools.strict.readParameters(name, rest)) : plain
  const document = { toolscope: 1, plan: { call: name, params: encoded } }
  return PlanDocument.decode(document, [tool], { author: "model", rules }).pipe(
    Effect.map(({ plan }): Planned => ({
      id,
      key,
      name,
      tool,
      params: ExactJson.toJson(encoded),
      policy,
      plan,
      settings: undefined
    })),
    Effect.catch(({ faults }) => Effect.succeed(faulty("invalid parameters", faults, "/plan/params")))
  )
}

const mayBeRounded = (pointers: ReadonlyArray<string>): string =>
  `the number at ${pointers.slice(0, 5).join(", ")} is too long for a JavaScript number, so its last digits may have changed. Write it as a string, and copy its digits from their source, not from this call.`

/** In strict mode, parameters may be JSON text. Rules 1 rounded the long integers in it. */
const underRules = (rules: Rules, json: unknown): unknown =>
  rules === 1 ? ExactJson.map(json, (leaf) => (typeof leaf === "bigint" ? Number(leaf) : leaf)) : json

const splitPolicy = (params: unknown): { readonly policy: unknown; readonly rest: unknown } => {
  if (!isRecord(params)) return { policy: undefined, rest: params }
  const { [policyName]: policy, ...rest } = params
  return { policy: policy ?? undefined, rest }
}

const readPlan = (
  tools: AgentTools,
  id: string,
  key: string,
  params: unknown,
  rules: Rules
): Effect.Effect<Planned | Explanation> => {
  const common = { id, key, name: fanoutName, tool: undefined, params: ExactJson.toJson(params), policy: undefined }
  const options = { author: "model", rules } as const
  const written = underRules(rules, tools.strict.readPlan(params))
  const document = rules > 1 && isRecord(written) ? { toolscope: 1, ...written } : written
  return PlanDocument.decode(document, [...tools.byName.values()], options).pipe(
    Effect.map(({ plan, settings }): Planned => ({ ...common, plan, settings })),
    Effect.catch(({ faults }) => Effect.succeed(faulty("invalid plan", faults)))
  )
}

/** The plan that the model declared. Calls without a declaration run to their end. */
export const declaredPlan = (calls: ReadonlyArray<Planned>): Plan.Plan<unknown, unknown, any> =>
  Plan.all(
    Object.fromEntries(
      calls.map(({ key, plan, policy }) => [
        key,
        policy === "essential" ? plan : policy === "advisory" ? Plan.advisory(plan) : Plan.settled(plan)
      ])
    )
  ) as Plan.Plan<unknown, unknown, any>

/** Finds the calls of the model in the plan of the turn. Numbers are indices of `Turn.planned`. */
export interface Places {
  readonly byPath: ReadonlyMap<string, number>
  /** The tools, by path. */
  readonly tools: ReadonlyMap<string, Tool.Any>
  /** The paths at which the calls, and the plans that the model wrote, begin. */
  readonly roots: ReadonlyMap<number, Plan.Place>
}

export const placesOf = (plan: Plan.Any, planned: ReadonlyArray<Planned>): Places => {
  const byPath = new Map<string, number>()
  const roots = new Map<number, Plan.Place>()
  const tools = new Map<string, Tool.Any>()
  const places = Plan.places(
    plan,
    planned.map(({ plan }) => plan)
  )
  const unknown = places.filter(({ part, tool }) => part === undefined && tool !== undefined)
  for (const place of places) {
    const { id, isPart, part, tool } = place
    if (tool !== undefined) tools.set(id, tool)
    if (part === undefined) continue
    if (isPart && !roots.has(part)) roots.set(part, place)
    if (tool !== undefined) byPath.set(id, part)
  }
  // An application may build a call of its own instead of using `plan`. We recognise it by its tool.
  planned.forEach(({ tool }, part) => {
    if (roots.has(part) || tool === undefined) return
    const at = unknown.findIndex((place) => place.tool === tool)
    if (at === -1) return
    const [place] = unknown.splice(at, 1)
    roots.set(part, place!)
    byPath.set(place!.id, part)
  })
  return { byPath, roots, tools }
}

type Json = Pick<Report.Json, "calls" | "nodes">

/** Leaves out the value of the report, which would repeat the values of all calls. */
const jsonOf = ({ calls, nodes }: Report.Report): Json => ({ calls: calls.map(Report.callToJson), nodes })

/** One result for each id, in the order of the calls. */
export const resultsOf = (turn: Turn, places: Places, report: Report.Report): ReadonlyArray<Result> => {
  const json = jsonOf(report)
  const parts = new Map(turn.planned.map(({ id }, part) => [id, part]))
  const runsOf = turn.planned.map((): Array<Run> => [])
  json.calls.forEach((call, i) => {
    runsOf[places.byPath.get(call.id) ?? -1]?.push({ call, outcome: report.calls[i]!.outcome })
  })
  const readableFor = readableIn(turn.planned, places.roots)
  return turn.calls.map(({ id, name }): Result => {
    const refusal = turn.refused.get(id)
    if (refusal !== undefined) return { id, name, isFailure: true, result: refusal }
    const part = parts.get(id) ?? -1
    const planned = turn.planned[part]
    const root = places.roots.get(part)
    if (planned === undefined || root === undefined)
      return { id, name, isFailure: true, result: notRun("the application left this call out of its plan") }
    const runs = runsOf[part]!
    const readable = readableFor(part)
    if (planned.tool === undefined) return { id, name, ...resultOfPlan(root.node, runs, json, readable, places.tools) }
    // The plan of an application may run a call more than once. The run that was used counts.
    const { call, outcome } =
      runs.find(({ call }) => call.used && isSuccess(call)) ??
      runs.find(({ call }) => isSuccess(call)) ??
      runs.reduce((one, other) => (gravity(other.call) > gravity(one.call) ? other : one))
    if (!isSuccess(call)) return { id, name, isFailure: true, result: explain(call, outcome, readable) }
    const shown = outcome._tag === "Succeeded" ? modelOutput(planned.tool, outcome.value) : undefined
    return { id, name, ...resultOfSuccess(call, shown, readable) }
  })
}

const resultOfSuccess = (
  call: Run["call"],
  shown: Result["modelOutput"],
  readable: (text: string) => string
): Pick<Result, "isFailure" | "result" | "modelOutput"> => {
  const { value = null } = call
  const message = caveatOf(call, readable)
  const output = shown && { modelOutput: message === undefined ? shown : [textPart(message), ...shown] }
  return {
    isFailure: false,
    result: message === undefined ? value : { outcome: "Succeeded", message, value },
    ...output
  }
}

/** Ignores `null`, because a model writes it for an omitted parameter in strict mode. */
const signatureOf = (tool: unknown, params: unknown): string =>
  JSON.stringify([tool, params], (_, value: unknown) => value ?? undefined)

/** The signatures of the calls in a stored plan, in the order of its report. */
const signaturesIn = (node: unknown): ReadonlyArray<string> => {
  if (isRecord(node) && "call" in node) return [signatureOf(node["call"], node["params"])]
  return typeof node === "object" && node !== null ? Object.values(node).flatMap(signaturesIn) : []
}

/** The names of the tools in a plan that the model wrote. */
const toolsIn = (node: unknown): ReadonlyArray<string> => {
  if (isRecord(node) && typeof node["call"] === "string") return [node["call"]]
  return typeof node === "object" && node !== null ? Object.values(node).flatMap(toolsIn) : []
}

/** The pointer of a plan that the model wrote, inside a stored {@link declaredPlan}. Returns `""` for other plans. */
const rootIn = (stored: Schema.Json, path: string): string => {
  const children: ReadonlyArray<unknown> = isRecord(stored) && Array.isArray(stored["all"]) ? stored["all"] : []
  const at = children.findIndex((child) => isRecord(child) && child["id"] === path.slice(1) && "settled" in child)
  return at === -1 ? "" : `/plan/all/${at}/settled`
}

/** The results of a turn that ran with other tools. We find its calls by their ids, or else by tool and parameters. */
export const resultsOfBegun = (
  { calls, tools }: Turn,
  plan: Schema.Json,
  report: Report.Report
): ReadonlyArray<Result> => {
  const json = jsonOf(report)
  const outputs = new Map(json.calls.map(({ id, tool }) => [id, forStoredValue(tools.get(tool))]))
  const keys = new Set<string>()
  const paths = calls.map((call) => `/${keyOf(call, keys)}`)
  const isUnder = (path: string, id: string) => id === path || id.startsWith(`${path}/`)
  const all = json.calls.map((call, i) => ({ call, outcome: report.calls[i]!.outcome }))
  // if the plan is keyed by call id, a call that the report lacks was refused, so do not give it a sibling's result
  const usesIds = json.calls.every(({ id }) => paths.some((path) => isUnder(path, id)))
  const [asked, stored] = [calls.map(({ name, params }) => signatureOf(name, params)), signaturesIn(plan)]
  const isPlan = (name: string) => name === fanoutName && !tools.has(name)
  const runsLike = (i: number) => {
    const { name, params } = calls[i]!
    if (isPlan(name) && !isTooDeep(params)) {
      const inPlan = new Set(toolsIn(params))
      return all.filter(({ call }) => inPlan.has(call.tool))
    }
    const same = all.filter((_, k) => stored[k] === asked[i])
    // the stored parameters differ if the application has changed them, or if they contain a secret
    if (same.length === 0) return all.filter(({ call }, k) => call.tool === name && !asked.includes(stored[k]!))
    const twins = asked.flatMap((one, k) => (one === asked[i] ? [k] : []))
    return same.length === twins.length ? [same[twins.indexOf(i)]!] : same
  }
  const unmatched = calls.filter((_, i) => !stored.includes(asked[i]!))
  const hasRival = (call: ModelCall) =>
    unmatched.includes(call) && unmatched.some((other) => other !== call && other.name === call.name)
  return calls.map((call, i): Result => {
    const own = all.filter(({ call: { id } }) => isUnder(paths[i]!, id))
    const runs = own.length > 0 || usesIds ? own : runsLike(i)
    const { id, name } = call
    const [first] = runs
    if (first === undefined)
      return { id, name, isFailure: true, result: notRun("an earlier process has refused this call") }
    const readable = (text: string) => text
    const unknown = (why: string): Result => {
      const message = `Outcome unknown: ${why}. Check before you repeat it.`
      const { calls } = resultOfPlan("", runs, json, readable, outputs).result as { readonly calls: unknown }
      return { id, name, isFailure: true, result: { outcome: "Unknown", message, calls } }
    }
    if (runs !== own && hasRival(call))
      return unknown(`you called ${name} several times, and the results below may belong to any of those calls`)
    const root = rootIn(plan, paths[i]!)
    // inside a plan of the application, we cannot tell which node is the root of the model's plan
    if (isPlan(name) && root === "" && (runs !== own || !own.every(({ call }) => isSuccess(call))))
      return unknown("the tools have changed since your plan started, and the results below may belong to it")
    if (runs.length > 1 || name === fanoutName)
      return { id, name, ...resultOfPlan(root, runs, json, readable, outputs) }
    if (!isSuccess(first.call))
      return { id, name, isFailure: true, result: explain(first.call, first.outcome, readable) }
    const shown = modelOutput(outputs.get(first.call.id)!, first.call.value ?? null)
    return { id, name, ...resultOfSuccess(first.call, shown, readable) }
  })
}

/** The log holds encoded values, and `toModelOutput` expects decoded ones. */
const forStoredValue = (tool: Tool.Any | undefined): Output => {
  if (tool?.toModelOutput === undefined || !Schema.isSchema(tool.success)) return tool ?? {}
  const { success, toModelOutput } = tool
  const decode = Schema.decodeUnknownSync(Schema.toCodecJson(success as Schema.Codec<unknown>))
  return { toModelOutput: (json) => toModelOutput(decode(json) as never) }
}

type Run = Pick<Report.CallReport, "outcome"> & { readonly call: Report.Json["calls"][number] }

const resultOfPlan = (
  node: string,
  runs: ReadonlyArray<Run>,
  json: Json,
  readable: (text: string) => string,
  tools: ReadonlyMap<string, Output>
): Pick<Result, "isFailure" | "result" | "modelOutput"> => {
  const files: Array<Prompt.ToolModelOutputPart> = []
  const show = ({ call: { id, value = null }, outcome }: Run): unknown => {
    const tool = tools.get(id)
    const parts = tool !== undefined && outcome._tag === "Succeeded" ? modelOutput(tool, outcome.value) : undefined
    const text = parts
      ?.map((part) => (part.type === "text" ? part.text : `[attached file ${files.push(part)}]`))
      .join("\n")
    // JSON text inside JSON would be escaped twice
    return text === undefined || text === JSON.stringify(value) ? value : text
  }
  const decided = json.nodes.find((one) => one.node === node)?.decision ?? runs[0]?.call.verdict ?? "succeeded"
  const isFailure = decided !== "succeeded" && decided !== "some"
  const calls = runs.map(({ call, outcome }) => {
    const message = caveatOf(call, readable)
    const caveat = message === undefined ? {} : { message }
    const told = isSuccess(call) ? { ...caveat, value: show({ call, outcome }) } : explain(call, outcome, readable)
    return { id: readable(call.id), tool: call.tool, ...told }
  })
  const result = { plan: isFailure ? "failed" : "succeeded", calls }
  return {
    isFailure,
    result,
    ...(files.length === 0 ? {} : { modelOutput: [textPart(JSON.stringify(result)), ...files] })
  }
}

/** The results of a turn of which nothing ran. */
export const refuseAll = (turn: Turn, why: string): ReadonlyArray<Result> =>
  turn.calls.map(({ id, name }) => ({ id, name, isFailure: true, result: turn.refused.get(id) ?? notRun(why) }))
