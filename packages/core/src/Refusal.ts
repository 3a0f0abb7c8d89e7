/**
 * The error with which a handler says that nothing has happened.
 *
 * @since 0.5.0
 */
export { Refusal } from "./internal/data/refusal.ts"
