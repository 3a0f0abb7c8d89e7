/**
 * `InvalidOutputs` counts each model's answers that do not fit `output`.
 *
 * - **Stored answers count too**, so a restart gives no model new tries.
 * - **Decided inside the call of the model.** A model without tries fails that call, unasked. So a replay follows the log, even if a deploy
 *   has changed the limit.
 */
import { AiError } from "../effectAi.ts"

export interface InvalidOutput {
  readonly turn: number
  readonly text: string
  readonly hasJson: boolean
  readonly why: string
}

export class InvalidOutputs {
  private readonly retries: number
  private readonly byModel = new Map<string, ReadonlyArray<InvalidOutput>>()
  private lastModel = ""

  constructor(retries: number) {
    this.retries = retries
  }

  setLastModel(model: string): void {
    this.lastModel = model
  }

  /** Blames the model that has answered last. */
  add(invalidOutput: InvalidOutput): void {
    this.byModel.set(this.lastModel, [...(this.byModel.get(this.lastModel) ?? []), invalidOutput])
  }

  /** Gives every model its retries again, for a new message of the user. */
  reset(): void {
    this.byModel.clear()
  }

  findByTurn(turn: number): InvalidOutput | undefined {
    return [...this.byModel.values()].flat().find((invalidOutput) => invalidOutput.turn === turn)
  }

  /** Returns an error if this model has no tries left. */
  errorIfOutOfRetries(model: string): AiError.AiError | undefined {
    const invalidOutputs = this.byModel.get(model) ?? []
    if (invalidOutputs.length <= this.retries) return undefined
    const { text, why } = invalidOutputs.at(-1)!
    const reason = new AiError.StructuredOutputError({ description: why, responseText: text })
    return AiError.make({ module: "Agent", method: "output", reason })
  }
}

export const isInvalidOutputError = ({ method, module }: AiError.AiError): boolean =>
  module === "Agent" && method === "output"
