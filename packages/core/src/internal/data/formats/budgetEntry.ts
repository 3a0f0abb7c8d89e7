/**
 * The schema of one limit in a budget's usage.
 */
import * as Schema from "effect/Schema"

/**
 * One limit of a budget, with the amounts used and reserved.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Entry = Schema.Struct({ limit: Schema.Number, used: Schema.Number, reserved: Schema.Number })
