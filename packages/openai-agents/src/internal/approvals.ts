/**
 * Gives a rule for approvals the input with which its tool would run, after the defaults and transforms of the schema.
 *
 * The SDK finds a tool's parser by the identity of its `invoke`. It finds none for an adopted tool, or for one that another copy of the SDK has made,
 * and passes plain JSON. A rule such as `stage === "production"` would then let "Production" through.
 */
import { type FunctionTool, RunContext } from "@openai/agents"
import { checkVersion, isStock, parseOnly } from "./private.ts"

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
  if (typeof rule !== "function" || isStock(tool, "needsApproval") || !isStock(tool, "invoke")) return rule
  const parsed = parsing(rule.bind(tool), (context, text) => parseOnly(invoke, context, text))
  return (...call) => checkVersion().then(() => parsed(...call))
}

/** The input with which an adopted tool would run, or `undefined` if it has no parser. */
export const parseAdopted = (tool: FunctionTool, context: RunContext<any>, text: string): Promise<unknown> =>
  isStock(tool, "invoke") ? parseOnly(tool.invoke, context, text) : Promise.resolve(undefined)

/** As in the SDK, the rule gets invalid input as plain JSON. The tool never runs with it. */
const parsing =
  (rule: Rule, parse: Parse): Rule =>
  (context, input, callId) =>
    parse(context, JSON.stringify(input)).then(
      (parsed) => rule(context, parsed, callId),
      () => rule(context, input, callId)
    )
