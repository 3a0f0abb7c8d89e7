/**
 * Chooses the contract of a server's tool: the operator's, else the hints of a trusted server, else the most careful contract. Hints of an untrusted
 * server allow nothing.
 */
import type { ToolAnnotations } from "@modelcontextprotocol/client"
import { Contract } from "@toolscope/core"
import type { Server } from "../../Config.ts"

/** The errors that `"failure": "nothing"` covers. A lost answer is not a failure of the tool. */
const answered: Contract.FailureMeaning = {
  McpToolError: "nothing",
  McpRequestError: "nothing"
}
/** Lets plans retry the calls of a server that we restart: a further attempt follows if the last one was not sent. */
const unsent: Contract.FailureMeaning = { McpServerGone: "nothing" }

export const contractOf = (
  server: Server,
  tool: string,
  annotations: ToolAnnotations | undefined
): Contract.Contract => {
  const contract = saidOf(server, tool, annotations)
  if (contract.effect === "none" || server.toolscope?.unresponsive !== "restart") return contract
  const { failure } = contract
  return { ...contract, failure: typeof failure === "object" ? { McpServerGone: "nothing", ...failure } : unsent }
}

const saidOf = (server: Server, tool: string, annotations: ToolAnnotations | undefined): Contract.Contract => {
  const { tools = {}, trust = false } = server.toolscope ?? {}
  const said = Object.hasOwn(tools, tool) ? tools[tool] : undefined
  if (said !== undefined && said !== false) {
    const contract = Contract.fromOperator(said)
    return contract.effect !== "none" && contract.failure === "nothing" ? { ...contract, failure: answered } : contract
  }
  const { destructiveHint, idempotentHint, openWorldHint = true, readOnlyHint } = annotations ?? {}
  const hints = [destructiveHint, idempotentHint, annotations?.openWorldHint, readOnlyHint]
  if (hints.every((hint) => hint === undefined)) return Contract.unknown
  if (!trust) return { ...Contract.unknown, asserted: "hint" }
  if (readOnlyHint === true) return Contract.make({ effect: "none", openWorld: openWorldHint })
  return Contract.make({
    effect: destructiveHint === false ? "additive" : "destructive",
    repeat: idempotentHint === true ? "natural" : "never",
    openWorld: openWorldHint
  })
}
