/**
 * `CallCollector` owns the calls of one generation under `AiTools.runCalls`, and makes its requests.
 *
 * A *refusal* is the provider's rejection of a request, and a *workaround* changes the prompt for a second request. The
 * *mended* prompt has a result for each call that a stop has left without one. *Broken calls* have arguments that are
 * no JSON.
 *
 * - **`effect/ai` chooses the calls.** It gets a toolkit that only collects them. So approvals, truncated responses, and the tools of
 *   clients and providers keep its rules, which `disableToolCallResolution` would switch off.
 * - **A second request decides nothing.** After a refusal, the prompt has the results of the approved and denied calls.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { type LanguageModel, Prompt, type Response } from "../effectAi.ts"
import { checkCompatPart } from "../provider/assumptions.ts"
import { warnOfDroppedTools } from "../provider/response/droppedTools.ts"
import { type CacheFacts, noteResponsePart, recordCacheUse } from "../provider/response/promptCache.ts"
import { markThinkingDropped } from "../provider/workarounds/thinking.ts"
import { type Usage, usageOf } from "../provider/response/usage.ts"
import { type ApprovedCall, keyOfApproval, listApprovedCalls, runApprovedCalls } from "./approvedCalls.ts"
import { findWorkaround, type Workaround, withWorkarounds } from "./workarounds.ts"
import { BrokenCalls } from "./brokenCalls.ts"
import { convertTools, type CollectedCall } from "./decodeTurn.ts"
import { makeResultPart, type ResultPart } from "./resultParts.ts"
import { type EarlyReads, type EmitResult, type Generation, runTurn } from "./runTurn.ts"
import { lacksResult, listHistoryCalls } from "./stops/history.ts"
import type { MadeCall } from "./stops/stoppedCalls.ts"
import type { TurnResults } from "./turnResults.ts"

export type GenerationRequest = LanguageModel.GenerateTextOptions<any>
type Parts = ReadonlyArray<Response.AnyPart>

/**
 * Returns the calls that still need a result, in the order of the response. `effect/ai` hands us a streamed call early and
 * in any order, and gives it a result itself if the response is then cut off.
 */
const listCallsWithoutResult = (calls: ReadonlyArray<CollectedCall>, parts: Parts): ReadonlyArray<CollectedCall> => {
  const lastIndexOfPart = ({ id, name }: CollectedCall, type: "tool-call" | "tool-result"): number =>
    parts.findLastIndex(
      (part) => part.type === type && part.id === id && (type === "tool-result" || part.name === name)
    )
  return calls
    .map((call) => ({ call, position: lastIndexOfPart(call, "tool-call") }))
    .filter(({ call, position }) => lastIndexOfPart(call, "tool-result") < position)
    .sort((a, b) => a.position - b.position)
    .map(({ call }) => call)
}

export class CallCollector {
  readonly generation: Generation
  readonly request: GenerationRequest
  readonly brokenCalls: BrokenCalls = new BrokenCalls()
  readonly cacheFacts: CacheFacts = {}
  private usage: Usage | undefined
  private readonly prompt: Prompt.Prompt
  /** The calls, results and approval requests of the response. */
  private readonly callParts: Array<Response.AnyPart> = []
  private readonly collectedCalls: Array<CollectedCall> = []
  private readonly approvedCalls: ReadonlyArray<ApprovedCall>
  private readonly turns: Array<TurnResults> = []
  private readonly workarounds: Array<Workaround> = []

  /**
   * `request` has the mended prompt, in any form. `generation` has the unmended history, so that no rule of `Authorize`
   * mistakes one of our notices for the user's words.
   */
  constructor(generation: Omit<Generation, "onTurn">, request: GenerationRequest, mendedPrompt: Prompt.Prompt) {
    const { toolkit, loop } = generation
    this.generation = { ...generation, onTurn: (turn) => void this.turns.push(turn) }
    this.prompt = mendedPrompt
    this.approvedCalls = request.toolkit === undefined ? [] : listApprovedCalls(this.prompt)
    const unansweredApprovals = [...this.approvedCalls]
    // `effect/ai` calls this for each call that it wants to run. A new call is only collected, and runs after the
    // response. A call that a person has approved runs now, in one turn with the other approved calls.
    const collectOrRunApproved = (name: string, params: unknown, id: string) =>
      Effect.gen({ self: this }, function* () {
        const approvalIndex = unansweredApprovals.findIndex((call) => call.id === id)
        if (approvalIndex === -1) {
          this.collectedCalls.push({ id, name, params })
          return Stream.empty
        }
        const [{ approvalKey }] = unansweredApprovals.splice(approvalIndex, 1) as [ApprovedCall]
        yield* runApprovedCalls(this.generation, this.approvedCalls)
        // the loop keeps the results of approved calls, by their approvals
        return Stream.succeed(loop.approved.results.get(approvalKey)!)
      })
    this.request =
      request.toolkit === undefined
        ? request
        : { ...request, toolkit: { tools: toolkit.tools, handle: collectOrRunApproved } as never }
  }

  onResponsePart(part: Response.AnyPart): void {
    checkCompatPart(part)
    noteResponsePart(this.cacheFacts, part)
    if (part.type === "finish") this.recordUsage(usageOf(part))
    if (["tool-call", "tool-result", "tool-approval-request"].includes(part.type)) this.callParts.push(part)
  }

  private recordUsage(usage: Usage | undefined): void {
    this.usage = usage
    if (usage !== undefined) recordCacheUse(this.generation.loop.cacheWatch, this.cacheFacts, this.prompt, usage)
  }

  /** Runs the calls of the response. */
  runCollectedCalls(emit?: EmitResult, earlyReads?: EarlyReads): Effect.Effect<ReadonlyArray<ResultPart>, never, any> {
    const runCalls = runTurn(
      { ...this.generation, earlyReads },
      listCallsWithoutResult(this.collectedCalls, this.callParts),
      emit
    )
    return Effect.andThen(this.warnIfToolsDropped(), runCalls)
  }

  private warnIfToolsDropped(): Effect.Effect<void> {
    const { prompt, usage } = this
    const hasCalls = this.callParts.length + this.brokenCalls.parts.length > 0
    if (hasCalls || usage === undefined) return Effect.void
    const tools = Object.values(this.generation.toolkit.tools)
    return warnOfDroppedTools({ prompt, tools, toolChoice: this.request.toolChoice, usage })
  }

  /** Returns the request to make after this error, if another form may help. */
  findNextRequest(error: unknown): GenerationRequest | undefined {
    const refusedPrompt = Prompt.concat(this.prompt, Prompt.fromResponseParts(this.listDecidedResults()))
    const workaround = findWorkaround(error, refusedPrompt, this.workarounds)
    if (workaround === undefined) return undefined
    this.workarounds.push(workaround)
    return { ...this.request, prompt: withWorkarounds(refusedPrompt, this.workarounds) }
  }

  /** The application keeps the history, so the response itself must tell later requests which thinking to leave out. */
  markIfThinkingDropped(part: Response.AnyPart): Response.AnyPart {
    return this.workarounds.includes("dropsThinking") ? markThinkingDropped(part) : part
  }

  /**
   * The results of the calls that a person has approved or denied. `effect/ai` adds them only to its own copy of the
   * first request, so a second request needs them from us, or those calls would be decided again.
   */
  listDecidedResults(): ReadonlyArray<ResultPart> {
    const { results } = this.generation.loop.approved
    return listHistoryCalls(this.prompt)
      .filter(lacksResult)
      .flatMap(({ call, decision }) => {
        if (decision === undefined) return []
        const { approvalId, approved, reason } = decision.part
        if (approved) return results.get(keyOfApproval(approvalId, call.id)) ?? []
        const result = { type: "execution-denied", reason }
        return makeResultPart(call, { result, encodedResult: result, isFailure: true })
      })
  }

  /**
   * The calls that a stop must remember: the approved ones, and the writes of the response that are ours to run. Each
   * has its `end` if it has a result.
   */
  listMadeCalls(): ReadonlyArray<MadeCall> {
    const endedWrites = this.turns
      .flatMap((turn) => turn.listWrites())
      .map((end) => ({ call: end.call, isApproved: !this.collectedCalls.includes(end.call), end }))
    const listUnended = (calls: ReadonlyArray<CollectedCall>, isApproved: boolean): ReadonlyArray<MadeCall> =>
      calls
        .filter(({ id }) => !endedWrites.some((write) => write.call.id === id && write.isApproved === isApproved))
        .map((call) => ({ call, isApproved, end: undefined }))
    return [...endedWrites, ...listUnended(this.approvedCalls, true), ...listUnended(this.listWrites(), false)]
  }

  listRequestedApprovals(): ReadonlyArray<string> {
    return this.callParts.flatMap((part) => (part.type === "tool-approval-request" ? part.approvalId : []))
  }

  /** The calls of the response that may write, and need no approval first. */
  private listWrites(): ReadonlyArray<CollectedCall> {
    if (this.request.disableToolCallResolution === true) return []
    const tools = convertTools(this.generation.toolkit.tools)
    const idsAwaitingApproval = this.callParts.flatMap((part) =>
      part.type === "tool-approval-request" ? part.toolCallId : []
    )
    return this.callParts
      .filter((part) => part.type === "tool-call")
      .filter(
        ({ id, name }) => (tools.get(name)?.contract.effect ?? "none") !== "none" && !idsAwaitingApproval.includes(id)
      )
  }
}
