/**
 * Generates plans whose tools ask people: before or after they act, several times, and in child runs.
 *
 * The step `ask` of a zoo tool asks `times` questions at once. With `must`, a denial ends the tool. `deaf` ignores a stop. A sub-agent `does` one of
 * these with its plan: it awaits it (`fanout`), only starts it (`letsGo`), or runs it in a `session`. With `strict`, it fails if its plan fails.
 */
import type { Contract, PlanDocument } from "@toolscope/core"
import * as Arbitrary from "effect/Arbitrary"
import type * as Schema from "effect/Schema"
import type * as Zoo from "../../Zoo.ts"
import { presentOnceIn, objectOf, secondOnceIn, oneOfValues, tensUpTo } from "./choose.ts"
import { makeCompositeTools } from "./composites.ts"
import { type Bounds, type CallableTool, type Node, planNodes } from "./plans.ts"
import { subAgentContracts } from "./sessions.ts"

type Json = { readonly [key: string]: Schema.Json }

/** A tool that commits at start may not ask. */
const mayAsk = (contract: Contract.Contract): boolean => contract.effect === "none" || contract.commit === "marked"

const questionSteps = objectOf({
  after: presentOnceIn(2, tensUpTo(30)),
  times: presentOnceIn(4, Arbitrary.Constant(2)),
  expires: presentOnceIn(4, tensUpTo(40)),
  must: presentOnceIn(3, Arbitrary.Constant(true))
})

type Question = Pick<Zoo.Behaviour, "after" | "times" | "expires" | "must">

/** Puts a question before the behaviour, or with `asksAfterGate` after its effect at the gate. */
const addQuestion = (
  { next, ...behaviour }: Zoo.Behaviour,
  questionStep: Question,
  asksAfterGate: boolean
): Zoo.Behaviour => {
  if (asksAfterGate && behaviour.then === "gate")
    return { ...behaviour, next: { ...questionStep, then: "ask", ...(next === undefined ? {} : { next }) } }
  const { after, deaf, cleanup, onStop, probe, spend, undo, ...step } = behaviour
  const attemptSettings = { deaf, cleanup, onStop, probe, spend, undo }
  const originalStep = { ...step, ...(after === undefined ? {} : { after }), ...(next === undefined ? {} : { next }) }
  const definedSettings = Object.fromEntries(
    Object.entries(attemptSettings).filter(([, setting]) => setting !== undefined)
  )
  return { ...definedSettings, ...questionStep, then: "ask", next: originalStep }
}

/** Adds a question to every attempt of two scripts in three. */
const addQuestionsToScript = (script: Schema.Json): Arbitrary.Arbitrary<Schema.Json> =>
  Arbitrary.map(
    Arbitrary.all([oneOfValues(true, true, false), questionSteps, oneOfValues(false, true)]),
    ([shouldAsk, questionStep, asksAfterGate]) => {
      const addTo = (behaviour: Zoo.Behaviour) => addQuestion(behaviour, questionStep, asksAfterGate)
      const { attempts } = script as { readonly attempts?: ReadonlyArray<Zoo.Behaviour> }
      if (!shouldAsk) return script
      return (attempts === undefined
        ? addTo(script as never)
        : { attempts: attempts.map(addTo) }) as unknown as Schema.Json
    }
  )

export const askingPlans = (
  tools: ReadonlyArray<CallableTool>,
  settings: Arbitrary.Arbitrary<PlanDocument.Settings>,
  bounds: Bounds
): Arbitrary.Arbitrary<Node> => {
  const askingTools = tools.map((tool): CallableTool =>
    tool.drives === "effect" && mayAsk(tool.contract) ? { ...tool, transformParams: addQuestionsToScript } : tool
  )
  const documentsFor = (tools: ReadonlyArray<CallableTool>) =>
    Arbitrary.map(
      Arbitrary.all([planNodes(tools, { depth: 1, width: 2 }), settings]),
      ([plan, settings]): Schema.Json => ({
        toolscope: 1,
        plan,
        ...(settings as Json)
      })
    )
  const withSubAgentsCalling = (callees: ReadonlyArray<CallableTool>): ReadonlyArray<CallableTool> => [
    ...askingTools,
    ...makeCompositeTools(callees, documentsFor, { isStored: true }),
    ...Object.entries(subAgentContracts).map(([name, contract]): CallableTool => ({
      name,
      contract,
      drives: "effect",
      params: objectOf({
        after: presentOnceIn(2, tensUpTo(30)),
        does: secondOnceIn<"fanout" | "letsGo" | "session">(
          5,
          secondOnceIn<"fanout" | "letsGo">(5, Arbitrary.Constant("fanout"), Arbitrary.Constant("letsGo")),
          Arbitrary.Constant("session")
        ),
        plan: documentsFor(callees),
        strict: presentOnceIn(2, Arbitrary.Constant(true)),
        deaf: presentOnceIn(6, Arbitrary.Constant(true))
      })
    }))
  ]
  // applied twice, so that sub-agents can call sub-agents
  return planNodes(withSubAgentsCalling(withSubAgentsCalling(askingTools)), bounds)
}
