/**
 * JSON Schemas for the **strict mode** of language models: the `StrictSchema` of `@toolscope/core`.
 *
 * @since 0.1.0
 */
export { make, type StrictSchema } from "@toolscope/core/StrictSchema"
