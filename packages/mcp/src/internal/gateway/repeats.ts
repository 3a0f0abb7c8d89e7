/**
 * Watches the calls of one connection for repeats. The gateway sees no messages of the user. So it asks the user if the
 * host can, and otherwise refuses only the first repeat, after which the model has been told to ask.
 */
import type { CallToolResult } from "@modelcontextprotocol/server"
import type { Report } from "@toolscope/core"
import { Guard, type Guarded } from "@toolscope/core/internal/shared/guard"

export class Repeats {
  private readonly guard: Guard
  private canAsk = false

  constructor(holds: boolean) {
    this.guard = new Guard({ holds, asks: () => this.canAsk, countsRequests: true })
  }

  /** The options of the fan-out of a new request. */
  begin(canAsk: boolean): Guarded {
    this.canAsk = canAsk
    this.guard.memory.written = ++this.guard.memory.heard
    return this.guard.options
  }

  /** Adds the next step to each call that may have happened. */
  advise(report: Report.Json): Report.Json {
    return { ...report, calls: report.calls.map((call) => this.guard.advise(report.runId, call)) }
  }

  /** Tells the model which of these calls repeat earlier ones. */
  withNotices(result: CallToolResult, { calls, runId }: Report.Json): CallToolResult {
    const notices = calls.flatMap(({ id, tool }) => {
      const notice = this.guard.noticeOf(runId, id)
      return notice === undefined ? [] : [{ type: "text" as const, text: `${id === "/" ? tool : id}: ${notice}` }]
    })
    return notices.length === 0 ? result : { ...result, content: [...result.content, ...notices] }
  }
}
