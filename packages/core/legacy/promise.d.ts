/**
 * The promise entry, at its earlier place. Install `@toolscope/promise` to use it.
 *
 * @deprecated Import `@toolscope/promise`.
 */
export * from "@toolscope/promise"
