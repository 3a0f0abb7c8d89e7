import type { Options as Shared } from "@toolscope/adapter"

/**
 * The options that all adapters share, and `askAgain`.
 *
 * @since 0.2.0
 */
export interface Options extends Shared {
  /**
   * After a decision that leaves confirmations open, or that has an unknown id, ends the run with those confirmations again, under the same ids. The model
   * is asked when its last one is decided. Any other message, even a typed "yes", leaves them behind and reaches the model.
   *
   * Under a `ParallelAgent`, each branch waits for its own confirmations. ADK runs every branch again for each message, so a finished one asks its model
   * again. In a `Workflow`, ADK repeats the input of a node, which counts as another message.
   *
   * Default `false`: ADK asks the model after each decision, and announces a confirmation only once.
   *
   * @since 0.7.0
   */
  readonly askAgain?: boolean | undefined
}
