/**
 * The arguments of `toolscope agent`.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { optional, type RunFlags, runFlags } from "./runArguments.ts"

export interface AgentFlags extends RunFlags {
  readonly agent: NonNullable<RunFlags["agent"]>
}

const about =
  "Give a prompt and your tools to a model of any OpenAI-compatible endpoint, and print its answer. OPENAI_BASE_URL names the " +
  "endpoint (default: OpenAI's), and OPENAI_API_KEY its key. On a terminal, --approve defaults to byContract. " +
  "Exit code: 0 answered; 1 no answer; 2 refused, nothing was started; 3 suspended, because questions are open; 4 answered, but a call " +
  "that was left behind may still change something; 70 internal error; 129, 130, 131 or 143 interrupted by a signal"

export const agentCommand = (
  sources: { readonly tools: Flag.Flag<ReadonlyArray<string>>; readonly mcp: Flag.Flag<Option.Option<string>> },
  onFlags: (flags: AgentFlags) => Effect.Effect<void>
) =>
  Command.make(
    "agent",
    {
      prompt: Argument.String("prompt").pipe(Argument.withDescription("What the model is to do")),
      model: optional("model", "NAME", "The model of the endpoint. Default: OPENAI_MODEL"),
      ...sources,
      maxTurns: Flag.Int("max-turns").pipe(
        Flag.withDescription("How often the model may answer. Default: 20"),
        Flag.withMetavar("COUNT"),
        Flag.optional,
        Flag.map(Option.getOrUndefined)
      ),
      ...runFlags
    },
    ({ maxTurns, mcp, model, prompt, ...rest }) =>
      onFlags({ ...rest, plan: prompt, mcp: Option.getOrUndefined(mcp), remote: undefined, agent: { maxTurns, model } })
  ).pipe(Command.withDescription(about), Command.withShortDescription("Let your own model use your tools"))
