/**
 * Toolscope's MCP gateway. A host in the same process calls `fanout`. As the protocol demands, a cancelled request gets no answer; the claims
 * then come from the journal of the gateway.
 */
import { Client, InMemoryTransport } from "@modelcontextprotocol/client"
import { Journal, type Report } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import * as Runner from "../Runner.ts"
import { returnedOf, settings, version } from "./shared.ts"
import { optionsOf, toolOf } from "./tools.ts"

export default Runner.make({
  name: "Toolscope (MCP gateway)",
  version,
  settings: `a host calls the tool fanout, and cancels its request on abort; the journal says how the calls ended; ${settings}`,
  can: ["timeout", "retry", "concurrency"],
  turn: (turn) =>
    Effect.gen(function* () {
      const [ours, theirs] = InMemoryTransport.createLinkedPair()
      const host = new Client({ name: "host", version: "1.0.0" })
      const journal = Journal.memory()
      const gateway = yield* Effect.provideService(
        Gateway.serve(ours, { tools: turn.tools.map(toolOf) }),
        Journal.Current,
        journal
      )
      yield* Effect.promise(() => host.connect(theirs))
      const plan = { all: turn.calls.map(({ id, tool }) => ({ id, settled: { call: tool } })) }
      const request = { name: "fanout", arguments: { plan, ...optionsOf(turn) } }
      const answer = yield* Effect.promise(() =>
        host.callTool(request, { signal: turn.signal }).catch((error: unknown) => {
          if (turn.signal.aborted) return undefined
          throw error
        })
      )
      if (answer !== undefined && "structuredContent" in answer)
        return returnedOf(withValues(answer.structuredContent as Report.Json))
      yield* gateway.stop("the request was cancelled")
      const closed = journal.events.findLast((event) => event.type === "fanout.closed")
      return closed === undefined ? { claims: [] } : returnedOf(closed.report)
    }).pipe(Effect.scoped, Effect.runPromise)
})

/** Copies the values into the calls, because the answer of a successful plan contains them only once, in `value`. */
const withValues = (report: Report.Json): Report.Json => {
  if (!("value" in report)) return report
  const values = report.value as Readonly<Record<string, object>>
  return {
    ...report,
    calls: report.calls.map((call) => {
      const settled = values[call.id.slice(1)]
      return settled !== undefined && "value" in settled ? { ...call, value: settled.value as Schema.Json } : call
    })
  }
}
