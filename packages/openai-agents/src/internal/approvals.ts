/**
 * Gives a rule for approvals the input with which its tool would run, after the defaults and transforms of the schema.
 *
 * The SDK finds a tool's parser by the identity of its `invoke`. It finds none for an adopted tool, or for one that another copy of the SDK has made,
 * and passes plain JSON. A rule such as `stage === "production"` would then let "Production" through.
 */
import { type FunctionTool, RunContext, tool as stock, ToolTimeoutError } from "@openai/agents"

type Rule = (context: RunContext<any>, input: any, callId?: string) => unknown
type Parse = (context: RunContext<any>, text: string) => Promise<unknown>

/** The rule of a tool that we have made. */
export const ruleOfMade =
  (rule: Rule, parse: Parse): Rule =>
  (context, ...rest) => {
    const isOfOtherCopy = !(context instanceof RunContext) && Object(context).constructor?.name === RunContext.name
    return (isOfOtherCopy ? parsing(rule, parse) : rule)(context, ...rest)
  }

/** The rule of an adopted tool. An `invoke` that is not the SDK's own has no parser, with or without us. */
export const ruleOfAdopted = (tool: FunctionTool & { readonly needsApproval?: Rule }): Rule | undefined => {
  const { invoke, needsApproval: rule } = tool
  const sample = sampleOf(() => {})
  if (typeof rule !== "function" || isSame(rule, sample.needsApproval) || !isSame(invoke, sample.invoke)) return rule
  return async (context, ...rest) =>
    (await canParse())
      ? parsing(rule.bind(tool), (_, text) => parseOnly(invoke, context, text))(context, ...rest)
      : rule.call(tool, context, ...rest)
}

/** The input with which an adopted tool would run, or `undefined` if it has no parser. */
export const parseAdopted = async (
  { invoke }: FunctionTool,
  context: RunContext<any>,
  text: string
): Promise<unknown> =>
  isSame(invoke, sampleOf(() => {}).invoke) && (await canParse()) ? parseOnly(invoke, context, text) : undefined

/** As in the SDK, the rule gets invalid input as plain JSON. The tool never runs with it. */
const parsing =
  (rule: Rule, parse: Parse): Rule =>
  (context, input, callId) =>
    parse(context, JSON.stringify(input)).then(
      (parsed) => rule(context, parsed, callId),
      () => rule(context, input, callId)
    )

const sampleOf = (execute: () => void): FunctionTool & { readonly needsApproval?: Rule } =>
  stock({ name: "sample", description: "", parameters: { type: "object" }, strict: false, execute } as never)

/** The SDK's functions have no mark, so we compare their source texts. */
const isSame = (a: unknown, b: unknown): boolean => String(a) === String(b)

/**
 * The SDK's `invoke` reports the parsed input to a private callback before it calls `execute`, and we end it there. The aborted signal keeps it from
 * calling the tool's `errorFunction`.
 */
const parseOnly = async (invoke: FunctionTool["invoke"], context: RunContext<any>, text: string): Promise<unknown> => {
  const end = new ToolTimeoutError({ toolName: "parse", timeoutMs: 1 })
  let parsed: { readonly input: unknown } | undefined
  const members: Record<string, unknown> = {
    signal: AbortSignal.abort(end),
    "Symbol(functionToolTimeoutAlreadyEnforced)": true,
    "Symbol(openai.agents.functionToolParsedInputCallback)": (input: unknown) => {
      parsed = { input }
      throw end
    }
  }
  await invoke(context, text, new Proxy({}, { get: (_, key) => members[String(key)] })).catch((error: unknown) => {
    if (error !== end) throw error
  })
  return parsed!.input
}

let isParsing: Promise<boolean> | undefined

/** Tries `parseOnly` on a tool of our own first. With an SDK that lacks the callback, it would run the tool without its approval. */
const canParse = (): Promise<boolean> =>
  (isParsing ??= parseOnly(sampleOf(() => {}).invoke, new RunContext(), "{}").then(
    () => true,
    () => false
  ))
