/**
 * Run the tool calls of the [AI SDK](https://ai-sdk.dev) under plans: the calls that a model makes in one turn run as one fan-out.
 *
 * {@link toolscope} takes your tools and returns them for `generateText`, `streamText` and agents. You say what each tool does to the world
 * (`contracts`), and which calls a turn needs (`plan`). Every call gets exactly one result: its value, or an error whose message tells the
 * model what is known.
 *
 * The AI SDK still runs the model and keeps the messages and approvals. Tools that run at the provider or in the client are left alone.
 *
 * @category Connect models
 * @since 0.1.0
 */
export { contextOf } from "./internal/execute.ts"
export { exactIntegers } from "./internal/exactIntegers.ts"
export { ToolCallError } from "./internal/error.ts"
export { toolscope } from "./internal/toolscope.ts"
export type {
  ApprovalResponse,
  Call,
  CallSettings,
  Claim,
  Code,
  CodeTools,
  Contracts,
  MadeOfTools,
  MixedTools,
  Options,
  Preset,
  SdkTools,
  Settings,
  Toolscope,
  Turn,
  TurnCall
} from "./internal/types.ts"
