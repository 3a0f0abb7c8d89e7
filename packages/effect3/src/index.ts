/**
 * Toolscope for services on Effect 3. Handlers and fan-outs are Effects of version 3: handlers can use your services and typed errors, and
 * an interrupted fan-out ends before its interruption does. The engine runs on an Effect 4 that comes with `@toolscope/promise`; your
 * program never sees it.
 *
 * Plans (`all`, `quorum`, …), contracts and reports are those of `@toolscope/promise`, and are exported from here as well.
 *
 * @category Run plans
 * @since 0.1.0
 */
export * from "@toolscope/promise"
export { run, session } from "./internal/fanouts.ts"
export { tool } from "./internal/tool.ts"
export type { HandlerContext, HandlerOptions } from "./internal/tool.ts"
