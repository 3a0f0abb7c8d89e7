/**
 * JSON Schemas for the **strict mode** of language models: the `StrictSchema` of `@toolscope/core`.
 *
 * @category For adapters
 * @since 0.1.0
 */
export { make, type StrictSchema } from "@toolscope/core/StrictSchema"
