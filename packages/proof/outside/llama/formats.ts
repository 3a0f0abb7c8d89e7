/**
 * How each family of models writes an answer. `strict` and `xml` have templates in this folder; the others need those of the models' makers.
 */
export type Call = readonly [name: string, params: object]

export interface Format {
  readonly calls: (calls: ReadonlyArray<Call>) => string
  /** Starts every answer. */
  readonly before?: string
  /** Starts an answer without calls. */
  readonly text?: string
  /** An answer has at most one call. */
  readonly isSingle?: true
  /** Further arguments of the server. */
  readonly args?: ReadonlyArray<string>
}

const json = (value: unknown) => JSON.stringify(value)
const plain = (value: unknown) => (typeof value === "string" ? value : json(value))
const each =
  (write: (...call: Call) => string, between = "") =>
  (calls: ReadonlyArray<Call>) =>
    calls.map((call) => write(...call)).join(between)
const pairs = (params: object, write: (key: string, value: unknown) => string, between = "") =>
  Object.entries(params)
    .map(([key, value]) => write(key, value))
    .join(between)

const tagged = each(
  (name, params) => `<tool_call>\n{"name": "${name}", "arguments": ${json(params)}}\n</tool_call>`,
  "\n"
)
const xml = each((name, params) => {
  const elements = pairs(params, (key, value) => `<parameter=${key}>\n${plain(value)}\n</parameter>\n`)
  return `<tool_call>\n<function=${name}>\n${elements}</function>\n</tool_call>`
}, "\n")
const gemma = (value: unknown): string => {
  if (typeof value === "string") return `<|"|>${value}<|"|>`
  if (Array.isArray(value)) return `[${value.map(gemma).join()}]`
  return typeof value === "object" && value !== null
    ? `{${pairs(value, (key, one) => `${key}:${gemma(one)}`, ",")}}`
    : json(value)
}
let ids = 0
const nemo = each(
  (name, params) => `{"name": "${name}", "arguments": ${json(params)}, "id": "${String(++ids).padStart(9, "c")}"}`,
  ", "
)
const deepseek = each((name, params) => `<｜tool▁call▁begin｜>${name}<｜tool▁sep｜>${json(params)}<｜tool▁call▁end｜>`)
const args = ["--reasoning", "off"]

export const formats: Readonly<Record<string, Format>> = {
  strict: { calls: tagged },
  xml: { calls: xml },
  "qwen2.5": { calls: tagged },
  qwen3: { before: "<think>\nHm.\n</think>\n\n", calls: tagged },
  "qwen3.5": { args, calls: xml },
  "llama3.1": { isSingle: true, calls: each((name, params) => `{"name": "${name}", "parameters": ${json(params)}}`) },
  "mistral-nemo": { calls: (calls) => `[TOOL_CALLS][${nemo(calls)}]` },
  ministral3: { calls: each((name, params) => `[TOOL_CALLS]${name}[ARGS]${json(params)}`) },
  gemma4: { args, calls: each((name, params) => `<|tool_call>call:${name}${gemma(params)}<tool_call|>`) },
  "deepseek-v3.1": { args, calls: (calls) => `<｜tool▁calls▁begin｜>${deepseek(calls)}<｜tool▁calls▁end｜>` },
  "gpt-oss": {
    isSingle: true,
    before: "<|channel|>analysis<|message|>Hm.<|end|><|start|>assistant",
    text: "<|channel|>final<|message|>",
    calls: each(
      (name, params) => `<|channel|>commentary to=functions.${name} <|constrain|>json<|message|>${json(params)}`
    )
  }
}

export const written = (
  { before = "", calls, isSingle, text = "" }: Format,
  answer: string | ReadonlyArray<Call>
): string => before + (typeof answer === "string" ? text + answer : calls(isSingle ? answer.slice(0, 1) : answer))
