/**
 * Stands in for a model, and understands "Pay ORDER with CARD". It is careless on purpose, as a real model may be:
 * it forgets earlier messages, and repeats each call that has failed.
 */
import { ScriptedModel } from "@toolscope/agent"
import { Predicate } from "effect"
import type { Prompt } from "effect/ai"

const nextTurn = ({ content: messages }: Prompt.Prompt): ScriptedModel.Turn => {
  const request = JSON.stringify(messages.findLast(({ role }) => role === "user"))
  const [, order, card] = /Pay (\S+) with (\w+)/i.exec(request) ?? []
  if (order === undefined) return 'I only follow a script. Try "Pay 7 with visa".'

  const last = messages.at(-1)
  const results = last?.role === "tool" ? last.content.filter((part) => part.type === "tool-result") : []
  const failure = results.find(({ isFailure, result }) => isFailure && !wasDoneBefore(result))
  if (failure !== undefined) return `Sorry. ${reasonIn(failure.result)}`

  switch (results[0]?.name) {
    case undefined:
      return ["price", "stock"].map((call) => ({ call, params: { order } }))
    case "pay":
      return [{ call: "mail", params: { order } }]
    case "mail":
      return "Done."
    default:
      return [{ call: "pay", params: { order, card } }]
  }
}

const wasDoneBefore = (result: unknown): boolean => JSON.stringify(result).includes("has already happened")

const reasonIn = (result: unknown): string =>
  Predicate.hasProperty(result, "message") ? String(result.message) : JSON.stringify(result)

export const fakeModel = ScriptedModel.byPlace(nextTurn, { stubborn: "repeat" })
