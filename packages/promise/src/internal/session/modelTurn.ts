/**
 * Lets an adapter run a fan-out of a session as a turn of its model.
 */
import type { Conversation, TurnRequest } from "@toolscope/core/internal/shared/turnOptions"

export const modelTurnKey: unique symbol = Symbol.for("@toolscope/promise/modelTurn")

export interface ModelTurn {
  readonly conversation: Conversation
  readonly request: TurnRequest
  /** If present, the fan-out lets the next one start as soon as it has opened, and then calls this. */
  readonly onRunningInBackground: (() => void) | undefined
}

export interface ModelTurnOptions {
  readonly [modelTurnKey]?: ModelTurn
}
