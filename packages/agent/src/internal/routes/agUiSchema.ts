/**
 * Effect's schemas of AG-UI. They are not in `effectAi.ts`, because an agent without routes should not load them.
 */
export * as AgUi from "effect/ai/AgUiSchema"
