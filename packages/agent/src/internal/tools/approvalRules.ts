/**
 * The `needsApproval` of a toolkit's tool may be an Effect, but the core admits a call synchronously. So the agent runs
 * the rules for the calls of a turn first, and the admission reads their verdicts. Any other call, such as one in a plan,
 * asks a person if its rule has to wait or needs the id of the call.
 */
import type { Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import type { AiTool, Prompt } from "../effectAi.ts"
import type { Call } from "../options/agent.ts"
import { withUnstoredPauses } from "./unstoredPauses.ts"

/** The information that an approval rule may read besides the parameters. */
export interface ApprovalContext {
  messages: ReadonlyArray<Prompt.Message> | undefined
}

type Rule = Exclude<AiTool.Any["needsApproval"], boolean | undefined>

interface Verdict {
  readonly rule: Rule
  readonly params: unknown
  readonly asks: boolean
}

const Verdicts = Context.Reference<ReadonlyArray<Verdict>>("@toolscope/agent/Verdicts", { defaultValue: () => [] })

/** By the `approval` that stands for them. */
const rules = new WeakMap<object, Rule>()

export const approvalOf = (
  { needsApproval: rule }: AiTool.Any,
  context: ApprovalContext
): Tool.Approval<unknown> | undefined => {
  if (rule === undefined || rule === false) return undefined
  if (rule === true) return "always"
  const unknowable = (what: string): never => {
    throw new Error(`${what} is not known before the call is part of a plan`)
  }
  const options = {
    get toolCallId() {
      return unknowable("the id of the call")
    },
    get messages() {
      return context.messages ?? unknowable("the conversation")
    }
  }
  const approval = (params: unknown): boolean => {
    const services = Fiber.getCurrent()?.context
    const all = services === undefined ? [] : Context.get(services, Verdicts)
    const known = all.filter((one) => one.rule === rule && Equal.equals(one.params, params))
    if (known.length > 0) return known.some(({ asks }) => asks)
    const answer = rule(params, options)
    if (typeof answer === "boolean") return answer
    const exit = services && Effect.runSyncExitWith(services)(withUnstoredPauses(answer))
    return exit?._tag === "Success" ? exit.value : true
  }
  rules.set(approval, rule)
  return approval
}

/** Runs the rules of these calls, and then the turn. A rule that fails here runs again at the admission, which reports it. */
export const withVerdicts = <A, E, R>(
  calls: ReadonlyArray<Call>,
  messages: ReadonlyArray<Prompt.Message>,
  turn: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> => {
  const judged = calls.flatMap(({ id, params: json, tool }) => {
    const rule = typeof tool?.approval === "function" ? rules.get(tool.approval) : undefined
    if (rule === undefined) return []
    const schema = (Schema.isSchema(tool!.parameters) ? tool!.parameters : Schema.Json) as Schema.Codec<unknown>
    const verdicts = Effect.gen(function* () {
      const params = yield* Schema.decodeUnknownEffect(Schema.toCodecJson(schema))(json)
      const answer = rule(params, { toolCallId: id, messages })
      return [{ rule, params, asks: Effect.isEffect(answer) ? yield* Effect.timeout(answer, "30 seconds") : answer }]
    })
    return [Effect.catchCause(verdicts, () => Effect.succeed([]))]
  })
  if (judged.length === 0) return turn
  return Effect.flatMap(withUnstoredPauses(Effect.all(judged, { concurrency: 16 })), (all) =>
    Effect.provideService(turn, Verdicts, all.flat())
  )
}
