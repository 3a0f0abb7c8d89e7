/**
 * An agent as a tool made of tools.
 */
import { Excerpt, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type * as End from "../../End.ts"
import { modelDefinition } from "../model/callModel.ts"
import { withoutModelNames } from "../model/spans.ts"
import type { AsToolOptions, RunError } from "../options/agent.ts"
import { writtenIn } from "../provider/ai.ts"
import { withLoaded } from "../tools/loaders.ts"
import { asWritten } from "../turn/findings.ts"
import { readMore } from "../turn/resultLimits.ts"
import type { Continuing } from "./checkpoint.ts"
import { whyOf } from "./failure.ts"
import { begin } from "./loop.ts"
import { NoAnswer } from "./noAnswer.ts"

export const Task = Schema.Struct({
  task: Schema.String.annotate({ description: "The whole task. The agent sees nothing else of this conversation" })
})

/** The parameters of the tool, and the message that its model reads for them. */
export interface Input {
  readonly parameters: Schema.Codec<any, any>
  readonly taskOf: (params: any) => Effect.Effect<string, RunError>
}

const asTask: Input = { parameters: Task, taskOf: ({ task }: typeof Task.Type) => Effect.succeed(task) }

const ofTool = ["approval", "approvalExpires", "approver", "description", "timeout", "totalTimeout"] as const

export const answerTask = (
  name: string,
  options: AsToolOptions<any, any>,
  task: string,
  continuing?: Continuing
): Effect.Effect<End.End, RunError, any> => {
  const { instructions, languageModel, ...agent } = Struct.omit(options, ofTool)
  const system = instructions === undefined ? [] : [{ role: "system", content: instructions } as const]
  const prompt = [...system, { role: "user", content: task } as const]
  const run = Effect.scoped(begin({ ...agent, name, prompt }, undefined, undefined, continuing))
  return languageModel === undefined ? run : withoutModelNames(Effect.provide(run, languageModel))
}

export const answerIn = (end: End.Answered): unknown => ("value" in end ? end.value : end.text)

export const noAnswer = (end: Exclude<End.End, End.Answered>): NoAnswer =>
  new NoAnswer({ end: end._tag, message: `the agent ${whyOf(end)}`, ...asWritten(writtenIn(end.history)) })

export const answerCall = (
  name: string,
  options: AsToolOptions<any, any>,
  task: string,
  continuing?: Continuing
): Effect.Effect<unknown, NoAnswer | RunError, any> =>
  Effect.flatMap(answerTask(name, options, task, continuing), (end) =>
    end._tag === "Answered" ? Effect.succeed(answerIn(end)) : Effect.fail(noAnswer(end))
  )

/** `made` is present for `Agent.make`. */
export const subAgent = (
  name: string,
  options: AsToolOptions<any, any>,
  made?: {
    readonly where: string
    readonly input: Input
    readonly answer: (task: string) => ReturnType<typeof answerCall>
  }
): Tool.Any => {
  const { input = asTask, where = `Agent.asTool("${name}")` } = made ?? {}
  // a replay finds the schemas of the agent's own two tools in this list
  const own = [Tool.make("model", modelDefinition), readMore(new Map(), Excerpt.defaultLimits)]
  if (!Array.isArray(options.tools)) throw new TypeError(`${where}: tools must be an array of tools`)
  const tools = withLoaded(options.tools)
  const taken = own.find(({ name }) => tools.some((tool) => tool.name === name))
  if (taken !== undefined) throw new TypeError(`${where}: the agent needs the name "${taken.name}": rename that tool`)
  return Tool.composite(name, {
    ...Struct.pick(options, ofTool),
    tools: [...tools, ...own],
    parameters: input.parameters,
    success: (options.output ?? Schema.String) as Schema.Codec<unknown, unknown>,
    failure: NoAnswer,
    handler: (params) =>
      Effect.flatMap(input.taskOf(params), made?.answer ?? ((task) => answerCall(name, options, task)))
  })
}
