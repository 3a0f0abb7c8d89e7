/**
 * Computes the bill of a conversation from the bodies of its requests to Anthropic's Messages API. Pure.
 *
 * The unit is the price of one uncached input token. The cache starts empty, and no entry expires during a conversation.
 */
export type CountTokens = (text: string) => number

export interface Block {
  readonly text?: string
  readonly name?: string
  readonly input?: unknown
  readonly content?: string | ReadonlyArray<Block>
}

export interface Body {
  /** Marks the end of the request for the cache. */
  readonly cache_control?: object
  readonly tools: ReadonlyArray<{ readonly name: string; readonly description?: string; readonly input_schema: object }>
  readonly system?: ReadonlyArray<Block>
  readonly messages: ReadonlyArray<{ readonly content: ReadonlyArray<Block> }>
}

export interface Exchange {
  readonly body: Body
  readonly response: ReadonlyArray<Block>
}

export interface Bill {
  readonly inputTokens: number
  readonly price: number
}

const cacheWritePrice = 1.25
const cacheReadPrice = 0.1
const outputPrice = 5
const minCachedTokens = 1_024
/** Our estimates of what the body does not show: the provider's own prompt about tools, and the role and id of a block. */
const toolPromptTokens = 350
const tokensAroundBlock = 10

const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((total, number) => total + number, 0)

export const textOfBlock = ({ content = [], input, name, text }: Block): string => {
  if (text !== undefined) return text
  if (name !== undefined) return `${name} ${JSON.stringify(input)}`
  return typeof content === "string" ? content : content.map(textOfBlock).join("\n")
}

export const textOfTools = ({ tools }: Body): string =>
  tools.map(({ description, input_schema, name }) => JSON.stringify({ name, description, input_schema })).join("\n")

/** The texts of a request, in the order in which the cache compares them. */
const listTexts = (body: Body): ReadonlyArray<string> => {
  const blocks = [...(body.system ?? []), ...body.messages.flatMap(({ content }) => content)]
  return [textOfTools(body), ...blocks.map(textOfBlock)]
}

export const computeBill = (exchanges: ReadonlyArray<Exchange>, countTokens: CountTokens): Bill => {
  const countAll = (texts: ReadonlyArray<string>): number =>
    sum(texts.map((text) => tokensAroundBlock + countTokens(text)))
  const cache: Array<{ readonly texts: ReadonlyArray<string>; readonly tokens: number }> = []
  const bills = exchanges.map(({ body, response }): Bill => {
    const texts = listTexts(body)
    const inputTokens = toolPromptTokens + countAll(texts)
    const responsePrice = outputPrice * countAll(response.map(textOfBlock))
    const isCached = body.cache_control !== undefined && inputTokens >= minCachedTokens
    if (!isCached) return { inputTokens, price: inputTokens + responsePrice }
    // An entry helps only if the request begins with all of it, so a rewritten history pays for a new write.
    const hits = cache.filter((entry) => entry.texts.every((text, index) => text === texts[index]))
    const readTokens = Math.max(0, ...hits.map(({ tokens }) => tokens))
    cache.push({ texts, tokens: inputTokens })
    return {
      inputTokens,
      price: cacheReadPrice * readTokens + cacheWritePrice * (inputTokens - readTokens) + responsePrice
    }
  })
  return { inputTokens: sum(bills.map(({ inputTokens }) => inputTokens)), price: sum(bills.map(({ price }) => price)) }
}
