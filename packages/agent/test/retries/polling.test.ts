/**
 * An agent that polls with one input continues after a failed round.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Effect, Logger } from "effect"

/** The first of eight rounds, a minute apart, runs out of turns after its write. Returns how each round has ended. */
const poll = async (contract: Contract.Contract): Promise<string> => {
  let requests = 0
  const model = ScriptedModel.layer(({ content }) =>
    ++requests === 2 || content.at(-1)!.role === "user" ? [{ call: "post" }] : "Done."
  )
  const Post = Tool.make("post", { contract, handler: () => Effect.void })
  const ends: Array<string> = []
  const round = Agent.make("poller", { tools: [Post], maxTurns: 2 })
    .run("Report")
    .pipe(
      Effect.match({ onSuccess: () => ends.push("ok"), onFailure: ({ _tag }) => ends.push(_tag) }),
      Effect.andThen(Effect.sleep("61 seconds"))
    )
  await Effect.runPromise(Effect.provide(Effect.repeat(round, { times: 7 }), [model, Logger.layer([])]))
  return ends.slice(1).join(" ")
}

it.each([Contract.idempotent, Contract.command()])(
  "a write that may be repeated refuses no round (%#)",
  async (contract) => {
    assert.strictEqual(await poll(contract), "ok ok ok ok ok ok ok")
  }
)

it("after a request, rounds fail for five minutes with an error that the poller can catch", async () => {
  assert.strictEqual(await poll(Contract.request()), "AgentFailure AgentFailure AgentFailure AgentFailure ok ok ok")
})
