/**
 * A `Conversation` runs the turns of one model. Agents, `AiTools`, the adapters and the gateway all start their fan-outs
 * through `run`, so a rule about turns that stands here holds on every path.
 *
 * - **Reads always start.** A turn begins beside work that was left behind, in this session or in an earlier one. The
 *   engine then refuses only the writes that this work could disturb (`engine/agents/leftBehind.ts`).
 * - **A turn that may write is stored**, as a session of its own, if the conversation has a log.
 */
import * as Effect from "effect/Effect"
import type { LeftBehind, Quarantine } from "../../Quarantine.ts"
import type * as Tool from "../../Tool.ts"
import type { Watcher, WatcherOptions } from "../duplicates/watcher.ts"
import { type InTurn, type Turn, turnKey } from "../engine/agents/state/turn.ts"

/** The facts that a loop states about the calls of one response. */
export interface TurnRequest extends Partial<Omit<Turn, "beside">> {
  /** The tools that the model has called. */
  readonly tools: ReadonlyArray<Pick<Tool.Any, "contract">>
  /** The application has decided that even writes may start beside this work. */
  readonly despite?: ReadonlyArray<LeftBehind> | undefined
}

/** The options that make a fan-out the turn of a conversation. */
export type TurnFanoutOptions = WatcherOptions & InTurn & { readonly despite?: ReadonlyArray<string> }

/**
 * How long a call may stay silent on a path that wraps the application's own tools. A sub-agent is such a tool there,
 * and reports no progress, so the 30 seconds of a plan would be too short.
 */
export const silentCallTimeoutMillis = 600_000

const isNeverSingle = (): boolean => false

export class Conversation {
  readonly watcher: Watcher
  private readonly quarantine: Pick<Quarantine, "list"> | undefined

  /** Pass the `quarantine` of the session that runs the turns, if one does. */
  constructor(watcher: Watcher, quarantine?: Pick<Quarantine, "list">) {
    this.watcher = watcher
    this.quarantine = quarantine
  }

  /** The calls that were left behind and may still have side effects. */
  listLeftBehind(): ReadonlyArray<LeftBehind> {
    const leftBehind = new Set([...(this.quarantine?.list() ?? []), ...this.watcher.memory.leftBehindWrites])
    return [...leftBehind].filter(({ mayAct }) => mayAct)
  }

  /** Whether a turn with these tools runs as a session of its own. */
  isStored(tools: TurnRequest["tools"]): boolean {
    const hasLog = this.watcher.settings.runAsStoredSession !== undefined
    return hasLog && tools.some(({ contract }) => contract.effect !== "none")
  }

  /**
   * Runs a turn. `start` begins its fan-out with the given options, in another fiber if the turn is stored. `ifCutOff`
   * gives the result if a failure of the log has stopped that fan-out.
   */
  run<A, E, R>(
    request: TurnRequest,
    start: (options: TurnFanoutOptions) => Effect.Effect<A, E, R>,
    ifCutOff: Effect.Effect<A, E>
  ): Effect.Effect<A, E, R> {
    const fanout = Effect.suspend(() => {
      const leftBehind = this.listLeftBehind()
      const beside = leftBehind.filter((work) => request.despite?.includes(work) !== true)
      const options = this.makeOptions(request, beside)
      // a session refuses a whole fan-out unless `despite` names all such work ("Reads always start")
      return start(this.quarantine === undefined ? options : { ...options, despite: leftBehind.map(({ id }) => id) })
    })
    const { runAsStoredSession } = this.watcher.settings
    return runAsStoredSession !== undefined && this.isStored(request.tools)
      ? runAsStoredSession(fanout, ifCutOff)
      : fanout
  }

  /** For a turn inside a call. Its run inherits the log and the left-behind work from the turn around it. */
  optionsInsideCall(request: TurnRequest): TurnFanoutOptions {
    return this.makeOptions(request, [])
  }

  private makeOptions(request: TurnRequest, beside: ReadonlyArray<LeftBehind>): TurnFanoutOptions {
    const { earlyReads, isSingle = isNeverSingle, overlap, response } = request
    return { ...this.watcher.options, [turnKey]: { response, beside, isSingle, overlap, earlyReads } }
  }
}
