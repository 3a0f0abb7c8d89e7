/**
 * Why `Agent.resume` refused a state.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @since 0.1.0
 */
export * from "./internal/legacy/errors.ts"
