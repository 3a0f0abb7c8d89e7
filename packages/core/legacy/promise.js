// Not compiled with the core, because @toolscope/promise is built after it.
/**
 * The promise entry, at its earlier place. Install `@toolscope/promise` to use it.
 *
 * @deprecated Import `@toolscope/promise`.
 */
export * from "@toolscope/promise"
