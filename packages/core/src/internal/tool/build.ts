/** Makes the object behind every kind of tool. */
import type { Effect } from "effect/Effect"
import { pipeArguments } from "effect/Pipeable"
import * as Schema from "effect/Schema"
import { withUndo } from "./undoOptions.ts"

export const TypeId = "~@toolscope/core/Tool"

export const Nothing = Schema.Struct({})

const Proto = {
  [TypeId]: { _I: undefined, _A: undefined, _E: undefined, _R: undefined },
  pipe() {
    // eslint-disable-next-line prefer-rest-params -- Effect reads them as they come
    return pipeArguments(this, arguments)
  }
}

type Field =
  | "description"
  | "parameters"
  | "success"
  | "failure"
  | "timeout"
  | "totalTimeout"
  | "retry"
  | "cost"
  | "approval"
  | "approvalExpires"
  | "approver"
  | "toModelOutput"
  | "wholeInPrograms"

/** The constructors in `Tool.ts` check the types of these fields. */
type Options = Parameters<typeof withUndo>[1] & Readonly<Partial<Record<Field, unknown>>>

interface Core {
  readonly handler: Effect<unknown, never, unknown>
  readonly answers: "value" | "encoded"
  readonly drives: "effect" | "promise"
}

export const build = (name: string, options: Options, core: Core): object =>
  Object.assign(Object.create(Proto), {
    name,
    description: options.description ?? "",
    contract: withUndo(name, options),
    parameters: options.parameters ?? Nothing,
    success: options.success ?? Schema.Unknown,
    failure: options.failure ?? Schema.Never,
    timeout: options.timeout,
    totalTimeout: options.totalTimeout,
    retry: options.retry,
    cost: options.cost,
    approval: options.approval,
    approvalExpires: options.approvalExpires,
    approver: options.approver,
    toModelOutput: options.toModelOutput,
    wholeInPrograms: options.wholeInPrograms,
    ...core
  })

/** The same tool or call with other fields. */
export const copyOf = <T extends object>(tool: T, fields: object): T =>
  Object.assign(Object.create(Object.getPrototypeOf(tool) as object), tool, fields)

/** By `handler`, which every copy of a tool keeps. */
export const guards: WeakMap<object, ReadonlyArray<unknown>> = new WeakMap()

/** The guards in front of a tool, innermost first. */
export const guardsOf = ({ handler }: Core): ReadonlyArray<unknown> => guards.get(handler) ?? []
