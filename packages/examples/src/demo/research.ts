/**
 * The README's story: a model declares that two of three searches are enough, and that two look-ups are optional.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, type Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { aboutResearch } from "./captions.ts"
import { say } from "./say.ts"

class RateLimited extends Schema.TaggedError<RateLimited>()("RateLimited", {}) {}

const read = (name: string, millis: number, response: Effect.Effect<string, RateLimited>) =>
  Tool.make(name, { contract: Contract.readOnly, failure: RateLimited, handler: () => Effect.delay(response, millis) })

const tools: Tool.List = [
  read("web", 100, Effect.succeed("Assam")),
  read("news", 200, Effect.succeed("Kenya")),
  read("archive", 0, Effect.never),
  read("map", 300, Effect.succeed("a map")),
  read("photos", 50, Effect.fail(new RateLimited()))
]

const plan = {
  all: [
    { id: "searches", quorum: 2, of: [{ call: "web" }, { call: "news" }, { call: "archive" }] },
    { advisory: { call: "map" }, grace: "300ms" },
    { advisory: { call: "photos" }, grace: "300ms" }
  ]
}

const model = ScriptedModel.layer([[{ call: "fanout", params: { plan } }], "Tea grows in Assam and Kenya."])

const sayPlan = (): void => {
  say("model", 'calls the tool "fanout" with a plan of three parts:')
  for (const part of plan.all) console.log(`      ${JSON.stringify(part)}`)
}

const sayEnd = ({ leftBehind, outcome, tool }: Report.CallReport): void => {
  if (outcome._tag === "Succeeded") say(tool, `returns ${JSON.stringify(outcome.value)}`)
  else if (outcome._tag === "Failed") say(tool, `fails with the typed error ${String(outcome.error)}`)
  else
    say("Toolscope", `stops ${tool}, which hangs, and ${leftBehind ? "leaves it behind" : "waits until it has ended"}`)
}

export const showResearch = (): Promise<void> => {
  console.log(`${aboutResearch}\n`)
  return Agent.make("researcher", { tools })
    .stream("Where does tea grow?")
    .pipe(
      Stream.runForEach((event) =>
        Effect.sync(() => {
          if (event._tag === "Called" && event.calls.length > 0) sayPlan()
          if (event._tag === "Settled") sayEnd(event.call)
          if (event._tag === "Output") say("model", event.output)
        })
      ),
      Effect.provide(model),
      Effect.runPromise
    )
}
