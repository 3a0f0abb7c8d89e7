/**
 * The facts that an agent gives the fan-out of its turn. `leftBehind.ts` and `run/lines.ts` act on them.
 */
import type * as Fiber from "effect/Fiber"
import type { LeftBehind } from "../../Format.ts"
import type { CallSpec } from "../plan/node.ts"
import type { CallFacts } from "../run/facts.ts"
import { statesWrite } from "../run/fate.ts"
import type { Run } from "../run/runState.ts"
import { servedBy } from "../tool/served.ts"

export const turnKey: unique symbol = Symbol.for("@toolscope/core/turn")

export interface Turn {
  /** The work that the turn names in `despite`. */
  readonly beside: ReadonlyArray<LeftBehind>
  /** Whether the model has made the call with this path by itself, and not in a plan. */
  readonly isSingle: (path: string) => boolean
}

export interface InTurn {
  readonly [turnKey]?: Turn
}

/** The MCP server that must get this call in the model's order, because servers lose parallel edits. */
export const orderingServer = (turn: Turn | undefined, { id, terms, tool }: CallSpec): string | undefined => {
  const server = turn && servedBy(tool)?.server
  if (server === undefined || terms.resource !== undefined) return undefined
  return statesWrite(tool.contract) && turn!.isSingle(id) ? server : undefined
}

/** The facts about a member of a quarantine that its public form lacks. */
export interface Origin {
  readonly run: Run
  readonly call: CallFacts
  /** The session in the log, if there is one. */
  readonly session: string | undefined
  readonly fiber: Fiber.Fiber<unknown, unknown>
  /** Milliseconds since 1970. */
  readonly stoppedAt: number
}

const originKey: unique symbol = Symbol.for("@toolscope/core/LeftBehind/origin")

export const describeMember = (member: LeftBehind, origin: Origin): void =>
  void Object.defineProperty(member, originKey, { value: origin })

export const readOrigin = (member: LeftBehind): Origin => Reflect.get(member, originKey) as Origin
