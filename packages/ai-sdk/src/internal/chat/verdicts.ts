/**
 * Lets `needsApproval` be asynchronous. A call is admitted synchronously, so we evaluate the rule while the model's answer
 * streams by, and the admission reads the verdict. A call without a verdict asks, as in a program or after a restart.
 */
import type { AiSdkModel } from "@toolscope/agent"
import { asSchema } from "ai"
import type { Callable } from "../inProgram.ts"
import { type ChatContext, currentChat } from "./context.ts"

type Rule = (input: unknown, options: { readonly context: unknown }) => unknown

interface Part {
  readonly type: string
  readonly toolCallId: string
  readonly toolName: string
  readonly input: string
}

/** A call in the background is admitted a moment after its turn. Later, the rule may have another answer. */
const validMillis = 60_000
const maxKept = 1_000

export class Verdicts {
  /** The rules that may answer with a promise, by the names of their tools. */
  private readonly rules = new Map<string, Callable>()
  /** The recent calls that need no approval, with the time of that verdict. */
  private readonly free = new Map<string, number>()

  /** Returns the tool with a rule that never waits. */
  synchronous(name: string, definition: Callable): Callable {
    const { needsApproval } = definition
    if (typeof needsApproval !== "function") return definition
    this.rules.set(name, definition)
    const rule: Rule = (input, options) => {
      const since = this.free.get(JSON.stringify([name, input, currentChat()]))
      if (since !== undefined && Date.now() - since < validMillis) return false
      return (needsApproval as Rule).call(definition, input, options)
    }
    return { ...definition, needsApproval: rule }
  }

  watching(model: AiSdkModel.Model): AiSdkModel.Model {
    if (this.rules.size === 0 || typeof model.doStream !== "function") return model
    const { modelId, provider, specificationVersion } = model
    const doStream = async (options: never) => {
      const chat = currentChat()

      const result = (await model.doStream(options)) as { readonly stream: ReadableStream<Part> }
      const judging = new TransformStream<Part, Part>({
        transform: async (part, controller) => {
          // the admission evaluates the rule again, and reports its error
          if (part.type === "tool-call") await this.judge(part, chat).catch(() => {})
          controller.enqueue(part)
        }
      })
      return { ...result, stream: result.stream.pipeThrough(judging) }
    }
    return { modelId, provider, specificationVersion, doStream }
  }

  private async judge({ input, toolCallId, toolName }: Part, chat: ChatContext): Promise<void> {
    const definition = this.rules.get(toolName)
    if (definition === undefined) return
    const { toolscope_policy: _, ...written } = JSON.parse(input || "{}") as Record<string, unknown>
    const [params, context] = await Promise.all([
      asSchema(definition.inputSchema).validate?.(written) ?? { success: true, value: written },
      (definition.contextSchema && asSchema(definition.contextSchema).validate?.(chat)) ?? {
        success: true,
        value: chat
      }
    ])
    if (!params.success || !context.success) return
    const options = { toolCallId, messages: [], context: context.value }
    const key = JSON.stringify([toolName, params.value, chat])
    this.free.delete(key)
    const asks = await (definition.needsApproval as Rule).call(definition, params.value, options)
    if (!asks) this.free.set(key, Date.now())
    if (this.free.size > maxKept) this.free.delete(this.free.keys().next().value!)
  }
}
