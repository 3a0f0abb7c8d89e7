/**
 * Estimates the tokens of a request whose provider has reported none.
 */
import * as Ai from "../../provider/ai.ts"

const charactersPerToken = 4
const tokensPerFile = 1_000

const lengthOfPart = (part: Ai.Prompt.Part): number => {
  switch (part.type) {
    case "text":
    case "reasoning":
      return part.text.length
    case "file":
      return tokensPerFile * charactersPerToken
    case "tool-call":
      return lengthOfJson(part.params)
    case "tool-result":
      return part.modelOutput === undefined ? lengthOfJson(part.result) : lengthOfParts(part.modelOutput)
    default:
      return 0
  }
}

const lengthOfJson = (value: unknown): number => JSON.stringify(value ?? null).length

const lengthOfParts = (parts: ReadonlyArray<Ai.Prompt.Part>): number =>
  parts.reduce((sum, part) => sum + lengthOfPart(part), 0)

/** `writtenChars` counts the characters of the answer so far. */
export const estimateUsage = ({ content }: Ai.Prompt.Prompt, tools: Ai.AiTools, writtenChars: number): Ai.Usage => {
  const messageLengths = content.map((message) =>
    message.role === "system" ? message.content.length : lengthOfParts(message.content)
  )
  const toolLengths = Object.values(tools).map((tool) =>
    lengthOfJson([tool.name, tool.description, (tool as Partial<Ai.AiTool.AnyDynamic>).jsonSchema])
  )
  const inputChars = [...messageLengths, ...toolLengths].reduce((sum, length) => sum + length, 0)
  return {
    inputTokens: Math.ceil(inputChars / charactersPerToken),
    outputTokens: Math.ceil(writtenChars / charactersPerToken)
  }
}
