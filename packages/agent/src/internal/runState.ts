/**
 * The state of a run: what stays the same, and what changes from turn to turn.
 */
import type { Excerpt, PlanError, Report, Session, SessionError } from "@toolscope/core"
import type { Options } from "../Agent.ts"
import type * as End from "../End.ts"
import type { Event } from "../Event.ts"
import type * as Ai from "./ai.ts"
import type { Emit, Sink } from "./events.ts"
import type { ModelOptions } from "./model.ts"
import type { CutTexts } from "./resultLimits.ts"
import type { AgentTools } from "./tools.ts"

export type RunError = PlanError.PlanError | SessionError.SessionError

export interface Run {
  /** The tools of the current turn. */
  tools: AgentTools
  /** The texts that the model has read only in part. */
  readonly texts: CutTexts
  /** The names of the tools that loaders have added. */
  readonly loaded: Set<string>
  readonly limits: Excerpt.Limits
  readonly session: Session.Session
  readonly options: Omit<Options<any>, "prompt">
  readonly model: ModelOptions
  /** Both are absent if nobody reads the events. */
  readonly emit: Emit
  readonly sink: Sink | undefined
  /** Has this process asked the model? Before, the agent repeats what its log has. */
  hasAsked: boolean
  /** Whether the agent's tools may differ from those in the log. True for chats and sub-agents. */
  readonly toolsMayChange: boolean
}

export interface State {
  history: Ai.Prompt.Prompt
  turns: number
  input: number
  output: number
  /** How many turns in a row the session refused. */
  refusals: number
  /** In a chat: of the current answer. */
  reports: Array<Report.Report>
  /** The messages that the agent has read for the current answer. */
  heard: Array<{ readonly number: number; readonly text: string; readonly key?: string }>
  /** The number of the last message that the agent has read. */
  read: number
  /** Whether somebody has stopped the chat since its last message. */
  isHalted?: boolean
  /** The keys of the messages that the agent has read. */
  keys: Set<string>
  /** In a chat: the events of the messages and answers so far, which a later run repeats. */
  told?: Array<Event>
}

export const commonOf = ({ session }: Run, { history, input, output, reports, turns }: State): End.Common => ({
  history,
  turns,
  tokens: { input, output },
  usage: session.usage(),
  reports
})
