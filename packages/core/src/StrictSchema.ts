/**
 * JSON Schemas for the **strict mode** of language models. In strict mode the provider makes sure that what the model
 * writes matches the schema, but accepts only a small part of JSON Schema: every property is required, and an optional
 * one may be `null`.
 *
 * {@link make} translates the schemas of plans and of parameters, and reads back what the model wrote. `Agent.run` does
 * this by itself; use this module in a loop of your own.
 *
 * @category For adapters
 * @since 0.1.0
 */
export { make, type StrictSchema } from "./internal/plan/forms/strict.ts"
