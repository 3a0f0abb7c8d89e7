/**
 * `toolscope agent`: runs a plan with one call, that of an agent. So sessions, questions, signals, reports and exit codes are those of
 * `toolscope run`.
 */
import { Agent } from "@toolscope/agent"
import { PlanDocument, Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { callLines, doubtLines, loginLines, verdictLines } from "../internal/agent/ending.ts"
import { type Endpoint, readEndpoint } from "../internal/agent/endpoint.ts"
import { AgentScene, toolEvents } from "../internal/agent/turns.ts"
import type { AgentFlags } from "../internal/args/agentArguments.ts"
import { describe } from "../internal/describe.ts"
import { exitCodes } from "../internal/exitCodes.ts"
import { fault } from "../internal/refusal.ts"
import { type Decode, runHere } from "../internal/run/here.ts"
import { launch, type Options, type Present } from "../internal/run/launch.ts"
import { newRunId } from "../internal/run/runId.ts"
import type { Foreign } from "../internal/run/uncaughtErrors.ts"
import type { Output } from "../internal/terminal/output.ts"
import { oneLine, paintFor, printable } from "../internal/terminal/text.ts"

export const agent = async (given: AgentFlags, output: Output, foreign: Foreign, options: Options): Promise<number> => {
  const runId = newRunId()
  const checked = check(given)
  if (Result.isFailure(checked)) {
    if (given.json)
      await output.write(`${JSON.stringify(Report.refused(runId, [fault(checked.failure, "BadUsage")]))}\n`)
    else output.error(`toolscope: ${checked.failure}`)
    return exitCodes.refused
  }
  const endpoint = checked.success
  // with `--json`, the question suspends the run
  const isWatched = process.stdin.isTTY && process.stderr.isTTY
  const flags: AgentFlags = { ...given, approve: given.approve ?? (isWatched ? "byContract" : undefined) }
  const view = { scene: new AgentScene(), forLines: toolEvents(), present: presenter(flags, endpoint, output, options) }
  return launch({ runId, flags, output, foreign, options, ...view }, (running) =>
    runHere(running, () => Promise.resolve({ faults: [], value: planOf(flags, endpoint) }))
  )
}

const check = ({ agent: { maxTurns = 1, model }, plan: prompt }: AgentFlags): Result.Result<Endpoint, string> => {
  if (prompt.trim() === "") return Result.fail("the prompt is empty: say what the model is to do")
  if (maxTurns < 1) return Result.fail(`--max-turns must be at least 1, got ${maxTurns}`)
  return readEndpoint(model)
}

/** Logs store this plan, so its names must stay. */
const planOf =
  ({ agent: { maxTurns }, plan: prompt }: AgentFlags, { layer }: Endpoint): Decode =>
  (tools) =>
    Effect.gen(function* () {
      const settings = { tools, languageModel: layer, ...(maxTurns !== undefined && { maxTurns }) }
      const tool = yield* Effect.try({
        try: () => Agent.make("agent", settings),
        catch: (error) => [fault(describe(error), "BadModule")]
      })
      const document = { toolscope: 1, plan: { call: tool.name, params: { task: prompt } } }
      const decoded = yield* Effect.mapError(PlanDocument.decode(document, [tool]), ({ faults }) => faults)
      return { ...decoded, document, tools: [tool] }
    })

const presenter =
  ({ json, quiet }: AgentFlags, endpoint: Endpoint, output: Output, { showValue = true }: Options): Present =>
  async ({ report, retry }) => {
    const showsCalls = !json && !quiet
    if (showsCalls)
      for (const line of callLines(report, paintFor(process.stderr), process.stderr.columns)) output.error(line)
    const { value: answer } = report
    if (!json && showValue && typeof answer === "string")
      await output.write(`${(process.stdout.isTTY ? printable(answer) : answer).trimEnd()}\n`)
    const next = retry === undefined ? [] : ["continue with", `  ${oneLine(retry)}`]
    const notes = [...loginLines(report), ...doubtLines(report), ...verdictLines(report, endpoint.fault)]
    for (const line of [...notes, ...next]) output.error(line)
  }
