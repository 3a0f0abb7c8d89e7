/**
 * Code mode: a model writes a program, and each of its tool calls gets Toolscope's guarantees.
 *
 * @category Connect models
 * @since 0.2.0
 */
export * as CodeError from "./CodeError.ts"
export * as CodeMode from "./CodeMode.ts"
