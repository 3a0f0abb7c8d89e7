/**
 * `holdRepeats: "ask"`: a duplicate becomes an approval of the AI SDK, whose `reason` has the warning and its reference. The reference is all
 * that we read of the text that the client sends back.
 *
 * The *reference* is a short code for the doubts that a warning has shown. A *consent* is a person's approval to repeat
 * those, which the watcher keeps under the call's idempotency key.
 */
import { jsonOf } from "@toolscope/adapter/internal/shared/portable"
import type { Tool } from "@toolscope/promise"
import {
  type CallAwaitingConsent,
  findWarning,
  type Watcher,
  consumeConsent
} from "@toolscope/promise/internal/shared/repeats"
import type { Approval } from "./approvals.ts"
import type { Options } from "./types.ts"

export const asksNobodyWarning =
  'holdRepeats: "ask" asks nobody, so duplicates stay blocked: pass `toolApproval: ts.toolApproval` to the AI SDK'

const parseReference = ({ request: { reason = "" } }: Approval): string | undefined =>
  /\(ref\. ([\da-f]{12})\)$/.exec(reason)?.[1]

/**
 * Asks a person before a duplicate runs. If the log fails, nobody is asked and no approval counts, so the watcher then
 * blocks the call.
 */
export class DuplicateApprovals {
  private readonly watcher: Watcher
  private readonly tools: ReadonlyMap<string, Tool>
  private readonly options: Options<any>

  constructor(watcher: Watcher, tools: ReadonlyMap<string, Tool>, options: Options<any>) {
    this.watcher = watcher
    this.tools = tools
    this.options = options
  }

  private describeCall(name: string, input: unknown): CallAwaitingConsent {
    const { conversation, log } = this.options
    return { watcher: this.watcher, tool: this.tools.get(name)!, params: jsonOf(input), conversation, log }
  }

  /**
   * Returns the warning for a call that would repeat a write. Only `ts.toolApproval` calls this, so it creates
   * `consents`, which tells the watcher that a person can be asked.
   */
  async findWarning(tool: string, input: unknown): Promise<string | undefined> {
    this.watcher.consents ??= new Map()
    if (!this.tools.has(tool)) return undefined
    const warning = await findWarning(this.describeCall(tool, input)).catch(() => undefined)
    return warning && `${warning.text} (ref. ${warning.reference})`
  }

  /** Lets the call with this idempotency key repeat what its approval has shown. `input` is that from before an edit. */
  async passConsent(key: string, tool: string, input: unknown, approval: Approval): Promise<void> {
    const reference = parseReference(approval)
    if (reference === undefined) return
    const doubts = await consumeConsent(this.describeCall(tool, input), reference).catch(() => [])
    this.watcher.consents ??= new Map()
    this.watcher.consents.set(key, doubts)
  }
}
