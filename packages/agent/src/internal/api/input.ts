/**
 * Turns the input of an agent into the start of its conversation.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import type { RunError } from "../options/agent.ts"
import { badSettingError } from "../options/checks.ts"
import { Prompt } from "../provider/ai.ts"

export interface Task {
  readonly input: unknown
  /** The input itself, or its JSON. */
  readonly text: string
}

/** The parameters of the agent as a tool, and the task that they stand for. */
export interface Input {
  readonly parameters: Schema.Codec<any, any>
  readonly read: (params: any) => Effect.Effect<Task, RunError>
}

const TaskParameters = Schema.Struct({
  task: Schema.String.annotate({ description: "The whole task. The agent sees nothing else of this conversation" })
})

export const taskInput: Input = {
  parameters: TaskParameters,
  read: (input: typeof TaskParameters.Type) => Effect.succeed({ input, text: input.task })
}

/** Code passes the text itself, and a model passes `{ task }`. */
const TextFromTask = TaskParameters.pipe(
  Schema.decodeTo(Schema.String, {
    decode: SchemaGetter.transform(({ task }) => task),
    encode: SchemaGetter.transform((task) => ({ task }))
  })
)

export const makeInput = (schema: Schema.Codec<unknown, unknown> = Schema.String): Input => {
  const encode = Schema.encodeUnknownEffect(Schema.toCodecJson(schema))
  return {
    parameters: schema === Schema.String ? TextFromTask : schema,
    read: (input: unknown) =>
      Effect.mapBoth(encode(input), {
        onFailure: ({ message }) => badSettingError("input", `the input does not fit its schema: ${message}`),
        onSuccess: (json) => ({ input, text: typeof json === "string" ? json : JSON.stringify(json) })
      })
  }
}

/** Only fixed instructions are part of the conversation. The `history` of an earlier run has them already. */
export const firstPrompt = ({ input, text }: Task, instructions: unknown): Prompt.Prompt => {
  const prompt = Prompt.isPrompt(input) ? input : Prompt.make(text)
  if (typeof instructions !== "string" || prompt.content[0]?.content === instructions) return prompt
  return Prompt.fromMessages([Prompt.systemMessage({ content: instructions }), ...prompt.content])
}
