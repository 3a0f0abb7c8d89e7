/**
 * The AI SDK's code mode. Each turn is a program that settles every call and returns how each ended. The workspace pins the package.
 */
import {
  type CodeModeApprovalInterrupt,
  type CodeModeOptions,
  experimental_continueCodeModeApproval as continueApproval,
  experimental_isCodeModeApprovalInterrupt as isApproval,
  experimental_runCodeMode as runCodeMode
} from "@ai-sdk/code-mode"
import { readFileSync } from "node:fs"
import { toolsOf } from "./ai-sdk.ts"
import { type Claim, describe, make, type Returned, type Turn } from "./common.ts"

const manifest = new URL("../package.json", import.meta.resolve("@ai-sdk/code-mode"))

/** A pool of async functions limits the concurrency, as a model would write it. */
const programOf = ({ calls, concurrency = calls.length }: Turn): string => `
  const open = ${JSON.stringify(calls)}
  const claims = []
  const work = async () => {
    for (let next; (next = open.shift()); ) {
      try {
        claims.push({ call: next.id, status: "succeeded", value: await tools[next.tool]({}) })
      } catch (error) {
        claims.push({ call: next.id, status: /denied/i.test(error.message) ? "denied" : "failed", error: error.message })
      }
    }
  }
  await Promise.all(Array.from({ length: ${concurrency} }, work))`

const commonOf = (turn: Turn, executionPolicy: CodeModeOptions["executionPolicy"] = {}) => ({
  tools: toolsOf(turn) as never,
  toolExecutionOptions: { abortSignal: turn.signal },
  options: { approval: { mode: "interrupt" as const }, executionPolicy }
})

const returnedOf = async (turn: Turn, running: Promise<unknown>): Promise<Returned> => {
  try {
    const result = await running
    if (!isApproval(result)) return { claims: result as ReadonlyArray<Claim> }
    const call = turn.calls.find(({ tool }) => tool === result.toolName)!.id
    return { claims: [{ call, status: "waiting" }], questions: [{ id: result.interruptId, call }], state: result }
  } catch (error) {
    return { claims: [], error: describe(error) }
  }
}

export default make({
  name: "AI SDK code mode",
  version: (JSON.parse(readFileSync(manifest, "utf8")) as { readonly version: string }).version,
  settings:
    'runCodeMode with abortSignal; needsApproval with approval.mode "interrupt", which asks one question at a time; a pool in the program for the concurrency; maxBridgeRequests and timeoutMs for the budget',
  can: ["concurrency", "questions", "partialAnswers", "budget", "model"],
  turn: (turn) => returnedOf(turn, runCodeMode({ js: `${programOf(turn)}\nreturn claims`, ...commonOf(turn) })),
  resume: async (turn, state, answers) => {
    const interrupt = state as CodeModeApprovalInterrupt
    const [approvalId, approved] = [...answers].find(([id]) => id === interrupt.interruptId) ?? [...answers][0]!
    const running = continueApproval({ interrupt, approvalResponse: { approvalId, approved }, ...commonOf(turn) })
    // an answer that is refused must reach the caller as an error
    if (approvalId !== interrupt.interruptId) await running
    return returnedOf(turn, running)
  },
  loop: (turn) => {
    const { attempts, millis } = turn.budget!
    const policy = { maxBridgeRequests: attempts, timeoutMs: millis }
    return returnedOf(turn, runCodeMode({ js: `for (;;) {${programOf(turn)}}`, ...commonOf(turn, policy) }))
  }
})
