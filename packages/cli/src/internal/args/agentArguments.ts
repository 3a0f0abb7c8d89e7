/**
 * The arguments of `toolscope agent`.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { readDuration } from "./approvalArguments.ts"
import { optional, type RunFlags, runFlags } from "./runArguments.ts"

export interface AgentFlags extends RunFlags {
  readonly agent: NonNullable<RunFlags["agent"]>
}

const about =
  "Give a prompt and your tools to a model of any OpenAI-compatible endpoint, and print its answer. OPENAI_BASE_URL names the " +
  "endpoint (default: OpenAI's), and OPENAI_API_KEY its key. On a terminal, --approve defaults to byContract. In a pipe, pass it to be asked on the terminal. " +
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
      stdin: Flag.Boolean("stdin").pipe(
        Flag.withDescription("Add the text on standard input to the prompt"),
        Flag.withDefault(false)
      ),
      instructions: optional("instructions", "TEXT", "The system message"),
      budget: Flag.String("budget").pipe(
        Flag.withDescription(
          "End the run at a limit: tokens=50000, calls=30 (those of the model too) or time=10m. The last answer may exceed the tokens. May be repeated"
        ),
        Flag.withMetavar("NAME=AMOUNT"),
        Flag.atLeast(0)
      ),
      modelTimeout: Flag.String("model-timeout").pipe(
        Flag.withDescription('How long the model may stay silent, such as "10 minutes". Default: 2 minutes'),
        Flag.withMetavar("DURATION"),
        Flag.mapEffect(readDuration("model-timeout", 1)),
        Flag.optional,
        Flag.map(Option.getOrUndefined)
      ),
      asyncAfter: Flag.String("async-after").pipe(
        Flag.withDescription(
          'After this long, such as "10 seconds", the model goes on while its slow calls run. Default: it waits for them'
        ),
        Flag.withMetavar("DURATION"),
        Flag.mapEffect(readDuration("async-after", 0)),
        Flag.optional,
        Flag.map(Option.getOrUndefined)
      ),
      maxTurns: Flag.Int("max-turns").pipe(
        Flag.withDescription("How often the model may answer. Default: 20"),
        Flag.withMetavar("COUNT"),
        Flag.optional,
        Flag.map(Option.getOrUndefined)
      ),
      maxEqualTurns: Flag.Int("max-equal-turns").pipe(
        Flag.withDescription(
          "End the run if the model makes the same calls more often than this in a row. Default: no limit"
        ),
        Flag.withMetavar("COUNT"),
        Flag.optional,
        Flag.map(Option.getOrUndefined)
      ),
      onOverflow: Flag.Literals("on-overflow", ["fail", "cut"]).pipe(
        Flag.withDescription(
          "What to do if results do not fit the model's context. With cut, the model reads them in part, and may answer wrongly. Default: fail"
        ),
        Flag.optional,
        Flag.map(Option.getOrUndefined)
      ),
      ...runFlags
    },
    ({
      asyncAfter,
      budget,
      instructions,
      maxEqualTurns,
      maxTurns,
      mcp,
      model,
      modelTimeout,
      onOverflow,
      prompt,
      stdin,
      ...rest
    }) =>
      onFlags({
        ...rest,
        plan: prompt,
        mcp: Option.getOrUndefined(mcp),
        remote: undefined,
        agent: { asyncAfter, budget, instructions, maxEqualTurns, maxTurns, model, modelTimeout, onOverflow, stdin }
      })
  ).pipe(Command.withDescription(about), Command.withShortDescription("Let your own model use your tools"))
