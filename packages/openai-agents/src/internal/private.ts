/**
 * Everything that we assume of the Agents SDK beyond its public API. Before an adopted tool or its rule runs, we try the parser
 * on a tool of our own, and learn the words of a failure from another.
 */
import {
  Agent,
  type FunctionTool,
  NoopTrace,
  RunContext,
  RunToolApprovalItem,
  tool as stock,
  ToolTimeoutError,
  withTrace
} from "@openai/agents"
import { warnOnce } from "@toolscope/adapter/internal/shared/portable"

const unsupported = (missing: string): Error =>
  new Error(
    `@toolscope/openai-agents cannot adopt the tools of this version of @openai/agents, which lacks ${missing}. Install @openai/agents 0.20.0, or a newer @toolscope/openai-agents`
  )

const sampleOf = (execute: () => unknown): FunctionTool =>
  stock({ name: "sample", description: "", parameters: { type: "object" }, strict: false, execute } as never)

/** The SDK's functions have no mark, so we compare their source texts. */
export const isStock = (tool: object, method: "invoke" | "needsApproval"): boolean =>
  String(Reflect.get(tool, method)) ===
  String(
    Reflect.get(
      sampleOf(() => {}),
      method
    )
  )

/**
 * The SDK's `invoke` reports the parsed input to a private callback before it calls `execute`, and we end it there. The aborted signal keeps it from
 * calling the tool's `errorFunction`.
 */
export const parseOnly = async (
  invoke: FunctionTool["invoke"],
  context: RunContext<any>,
  text: string
): Promise<unknown> => {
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

/** Present once the samples have passed. */
let failure: { readonly output: unknown } | undefined

/** Whether this is the SDK's output for a tool that threw. */
export const isDefaultFailure = (output: unknown): boolean => failure !== undefined && output === failure.output

const failWith = (message: string): Promise<unknown> =>
  sampleOf(() => Promise.reject(new Error(message))).invoke(new RunContext(), "{}")

const trySamples = async (): Promise<void> => {
  await parseOnly(sampleOf(() => {}).invoke, new RunContext(), "{}").catch(() => {
    throw unsupported("the callback for a parsed input")
  })
  const output = await failWith("one")
  if (output !== (await failWith("another"))) throw unsupported("a fixed output for a failed tool")
  failure = { output }
}

let checked: Promise<void> | undefined

/** Rejects if this SDK is not the one that we know. A failed sample must not mark the application's span. */
export const checkVersion = (): Promise<void> => (checked ??= withTrace(new NoopTrace(), trySamples))

/** Calls that begin together must join their turn together, so this waits only while the check runs. */
export const ifSupported = <A>(run: () => Promise<A>): Promise<A> =>
  failure === undefined ? checkVersion().then(run) : run()

/** An object that only the calls of one run share. Their context is not enough: an agent as a tool runs with that of its caller. */
export const runOf = (details: any): object | undefined => details?.[Symbol.for("openai.agents.core.toolUsageRecorder")]

interface NamedCall {
  readonly callId: string
  readonly name: string
  readonly namespace: string | undefined
}

const hasApproval = (context: any, { callId, name, namespace }: NamedCall): boolean => {
  const keys =
    namespace === undefined
      ? [name]
      : [name, JSON.stringify(namespace === name ? ["deferred_top_level", name] : ["namespaced", namespace, name])]
  return keys.some((toolName) => context?.isToolApproved?.({ toolName, callId }) === true)
}

const seesSampleApproval = (namespace: string): boolean => {
  const call = { type: "function_call", callId: "sample", name: "sample", namespace, arguments: "{}" } as const
  const context = new RunContext()
  context.approveTool(new RunToolApprovalItem(call, new Agent({ name: "sample" })))
  return hasApproval(context, call)
}

let knowsNamespaces: boolean | undefined

const checkNamespaces = (): void => {
  // a deferred tool has its own name as its namespace
  knowsNamespaces ??= ["group", "sample"].every(seesSampleApproval)
  if (knowsNamespaces) return
  const error = unsupported("the known keys for approvals in a namespace")
  // the SDK hides the message of a tool's error
  warnOnce(error.message)
  throw error
}

/**
 * Only a call that has waited for a person can come again, when its stored state is resumed twice. An agent as a tool is different: it continues under the
 * same id after each of its approvals, and its own calls run once.
 */
export const isApproved = (context: any, name: string, details: any): boolean => {
  if (details?.toolCall === undefined || details.resumeState !== undefined) return false
  const { callId, namespace } = details.toolCall
  if (namespace !== undefined) checkNamespaces()
  return hasApproval(context, { callId, name, namespace })
}
