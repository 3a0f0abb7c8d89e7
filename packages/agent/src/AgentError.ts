/**
 * Why `Agent.resume` refused a state.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @category Errors
 * @since 0.1.0
 */
export * from "./internal/legacy/errors.ts"
