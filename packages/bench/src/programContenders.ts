/**
 * Two code modes that run the same programs. Both check the parameters of each call with the same schema, and Toolscope checks the result too.
 */
import { experimental_runCodeMode as runCodeMode } from "@ai-sdk/code-mode"
import { codeTool } from "@toolscope/code/promise"
import { contract, runCall, tool } from "@toolscope/promise"
import * as z from "zod"

export const names = ["@ai-sdk/code-mode", "Toolscope"] as const
export type Name = (typeof names)[number]

export const shapes = ["parallel", "sequence"] as const
export type Shape = (typeof shapes)[number]

const programOf = (shape: Shape, calls: number): string =>
  shape === "parallel"
    ? `const all = await Promise.all(Array.from({ length: ${calls} }, (_, n) => tools.next({ n })))
       return all.reduce((sum, { n }) => sum + n, 0)`
    : `let sum = 0
       for (let n = 0; n < ${calls}; n++) sum += (await tools.next({ n })).n
       return sum`

/** The value that both programs return. */
export const sumOf = (calls: number): number => (calls * (calls + 1)) / 2

const schema = z.object({ n: z.number() })
const execute = ({ n }: { readonly n: number }) => Promise.resolve({ n: n + 1 })

const ours = codeTool([
  tool({ name: "next", parameters: schema, result: schema, contract: contract.readOnly, execute })
])
const theirs = { next: { inputSchema: schema, execute } }

/** The default limits of the peer do not allow the larger programs. */
const executionPolicy = { maxBridgeRequests: 100_000, maxInFlightBridgeRequests: 100_000, timeoutMs: 600_000 }

export const runProgram = async (name: Name, shape: Shape, calls: number): Promise<unknown> => {
  const code = programOf(shape, calls)
  if (name === "Toolscope") return (await runCall(ours, { code })).value
  return runCodeMode({ js: code, tools: theirs, options: { executionPolicy } })
}
