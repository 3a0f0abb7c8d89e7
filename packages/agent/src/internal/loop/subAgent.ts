/**
 * An agent as a tool made of tools.
 */
import { Excerpt, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as End from "../../End.ts"
import { modelDefinition } from "../model/callModel.ts"
import { withoutModelNames } from "../model/spans.ts"
import type { AsToolOptions } from "../options/agent.ts"
import { writtenIn } from "../provider/ai.ts"
import { withLoaded } from "../tools/loaders.ts"
import { asWritten } from "../turn/findings.ts"
import { readMore } from "../turn/resultLimits.ts"
import { begin } from "./loop.ts"

/**
 * The agent in a tool ended without an answer. `end` is the tag of its {@link End}. `written` is the text of its turns, if it wrote any.
 *
 * @since 0.2.0
 */
export class NoAnswer extends Schema.TaggedError<NoAnswer>()("NoAnswer", {
  end: Schema.String,
  message: Schema.String,
  written: Schema.optionalKey(Schema.String)
}) {}

const Task = Schema.Struct({
  task: Schema.String.annotate({ description: "The whole task. The agent sees nothing else of this conversation" })
})

export const subAgent = (name: string, options: AsToolOptions<any, any>): Tool.Any => {
  const {
    approval,
    approvalExpires,
    approver,
    description = "",
    instructions,
    languageModel,
    timeout,
    totalTimeout,
    ...agent
  } = options
  // the agent calls two tools of its own, and a tool made of tools may call only those that it lists
  const own = [Tool.make("model", modelDefinition), readMore(new Map(), Excerpt.defaultLimits)]
  if (!Array.isArray(agent.tools)) throw new TypeError(`Agent.asTool("${name}"): tools must be an array of tools`)
  const tools = withLoaded(agent.tools)
  const taken = own.find(({ name }) => tools.some((tool) => tool.name === name))
  if (taken !== undefined)
    throw new TypeError(`Agent.asTool("${name}"): the agent needs the name "${taken.name}": rename that tool`)
  const system = instructions === undefined ? [] : [{ role: "system", content: instructions } as const]
  return Tool.composite(name, {
    description,
    tools: [...tools, ...own],
    parameters: Task,
    success: (agent.output ?? Schema.String) as Schema.Codec<unknown, unknown>,
    failure: NoAnswer,
    ...(timeout === undefined ? {} : { timeout }),
    ...(totalTimeout === undefined ? {} : { totalTimeout }),
    ...(approval === undefined ? {} : { approval }),
    ...(approvalExpires === undefined ? {} : { approvalExpires }),
    ...(approver === undefined ? {} : { approver }),
    handler: ({ task }) => {
      const prompt = [...system, { role: "user", content: task } as const]
      const run = Effect.scoped(begin({ ...agent, name, prompt }, undefined))
      return Effect.flatMap(
        languageModel === undefined ? run : withoutModelNames(Effect.provide(run, languageModel)),
        (end) =>
          end._tag === "Answered"
            ? Effect.succeed("value" in end ? end.value : end.text)
            : Effect.fail(
                new NoAnswer({
                  end: end._tag,
                  message: `the agent ${whyOf(end)}`,
                  ...asWritten(writtenIn(end.history))
                })
              )
      )
    }
  })
}

const whyOf = (end: Exclude<End.End, End.Answered>): string => {
  switch (end._tag) {
    case "Suspended":
      return "asked a person, but nobody can answer here"
    case "BudgetExceeded":
      return `ran out of budget (${end.why})`
    case "TurnsExceeded":
      return `used all of its ${end.maxTurns} turns`
    case "Stopped":
      return `was stopped (${end.by.reason})`
    case "LoopDetected":
      return `kept repeating calls that fail (${end.calls.map(({ error, tool }) => `${tool}: ${error}`).join("; ")})`
    case "NotDrained":
      return `waited for a call that is still running (${end.leftBehind.map(({ tool }) => tool).join(", ")})`
    case "ModelFailed":
      return `could not use its model (${end.error.message})`
    case "CutOff":
      return `was cut off in its answer (${end.reason})`
  }
}
