/**
 * The interface between the rules and the paths. A rule describes tools and plays the model and the person. A path
 * brings the model's calls to those tools.
 */
import type { Budget, Inbox, Log, Tool } from "@toolscope/core"
import { type Authorize, type Contract, type ExecuteContext, tool } from "@toolscope/promise"
import type * as Effect from "effect/Effect"
import * as z from "zod"

/** A tool, in terms that every path can translate. */
export interface Spec {
  /** Not every path passes this on. */
  readonly retry?: number
  readonly name: string
  readonly contract: Contract
  readonly execute: (params: Params, context: ExecuteContext) => unknown
  /** Default: {@link parameters}. */
  readonly parameters?: z.ZodType<Params>
  readonly approval?: "always"
  readonly cost?: Budget.Amounts
  /** In milliseconds. Default: longer than any rule takes. */
  readonly timeout?: number
  /** The path chooses the timeout. */
  readonly hasDefaultTimeout?: boolean
  readonly limit?: <T extends Tool.Base>(tool: T) => T
  readonly toModelOutput?: (value: any) => string
}

export const parameters = z.object({ id: z.string().regex(/^[^#]*$/), note: z.string().optional() })
export type Params = z.infer<typeof parameters>

export interface Call {
  readonly call: string
  readonly params: Params
}

export const call = (name: string, id = "a"): Call => ({ call: name, params: { id } })

export interface Setup {
  readonly tools: ReadonlyArray<Spec>
  readonly authorize?: Authorize
  /** The application asks a person about a held call. A chat always does. */
  readonly asksRepeats?: boolean
  /** The calls of a turn stand or fall together. */
  readonly isAtomic?: boolean
  readonly budget?: { readonly costs: Budget.Amounts }
  /** Only for a chat service. */
  readonly quota?: () => { readonly id: string; readonly costs: Budget.Amounts }
  /** Pays for an answer of a model that Toolscope itself calls. */
  readonly answer?: { readonly price: Budget.Amounts; readonly onAnswer: () => void }
  readonly resultLimits?: { readonly call: number }
}

/** Each action resolves once everything has ended, or waits for a person or for a tool that hangs. */
export interface Conversation extends AsyncDisposable {
  /** The user writes, and the model makes these calls in one turn. */
  readonly turn: (...calls: ReadonlyArray<Call>) => Promise<void>
  /** Everything that a model on this path has read since the last `turn` began. */
  readonly read: () => string
  /** Everything that a route would have sent to the browser. */
  readonly page?: () => Promise<string>
  readonly stop: () => Promise<void>
  /** Stops the last call of the model. */
  readonly stopCall?: () => Promise<boolean>
  /** Replies to the open approval, and fails if there is none. A chat may have several: `tool` chooses. */
  readonly approve?: (isApproved: boolean, tool?: string) => Promise<void>
  /** Restarts with these tools. With `isDirect`, the model calls them directly from then on. */
  readonly deploy?: (tools: ReadonlyArray<Spec>, how?: { readonly isDirect: boolean }) => Promise<void>
  /** The memory log of a path without a service. */
  readonly log?: Log.Log
  readonly inbox?: () => Promise<ReadonlyArray<Inbox.Entry>>
}

export interface Path {
  /** An adapter or a loop of the application was given a log. */
  readonly hasLog?: boolean
  readonly open: (setup: Setup) => Promise<Conversation>
  /** Runs one turn, and returns the usage that the application is shown. */
  readonly usageOf?: (setup: Setup, calls: ReadonlyArray<Call>) => Promise<Budget.Usage>
  /** One message of the user, as an Effect. With restarts it is a job, which `continues` when it runs again. */
  readonly asEffect?: (
    setup: Setup,
    calls: ReadonlyArray<Call>
  ) => { readonly answer: Effect.Effect<unknown, unknown, any>; readonly continues: boolean }
  /** The characters at which a result is cut, if `resultLimits` cannot change that. */
  readonly fixedLimit?: number
}

export const longTime = 3_600_000

export const sleep = (millis: number) => new Promise<void>((resolve) => setTimeout(resolve, millis))

/** Outlasts the work of every tool that does not hang. Time is virtual. */
export const settle = () => sleep(900)

export const timeoutOf = ({ hasDefaultTimeout, timeout = longTime }: Pick<Spec, "hasDefaultTimeout" | "timeout">) =>
  hasDefaultTimeout === true ? {} : { timeout }

export const toolOf = ({ hasDefaultTimeout = false, limit = (made) => made, ...spec }: Spec) =>
  limit(tool({ parameters, ...timeoutOf({ hasDefaultTimeout }), ...spec })) as unknown as Tool.Any

/** The calls of a turn as a plan document. */
export const planOf = (calls: ReadonlyArray<Call>, isAtomic = false) => {
  const all = calls.map((call, i) => ({ id: `c${i}`, ...call }))
  return isAtomic ? { atomic: { all } } : { all }
}
