/**
 * The messages about a user's second request: in a strict sweep of a chat, and at run time.
 */
import { assert, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { everyFault } from "@toolscope/testing/chat"
import { tool } from "ai"
import { Effect, Logger } from "effect"
import * as z from "zod"

it.each(["repeat of the messages #1", "double click on the messages #1"])(
  "a chat needs once to survive the %s",
  async (fault) => {
    const sweep = (facts: object) =>
      everyFault(
        {
          setup: () => ({ paid: 0 }),
          start: (bank) => ({
            tools: {
              pay: tool({
                inputSchema: z.object({ order: z.string().regex(/^\w+$/) }),
                execute: async () => ++bank.paid
              })
            },
            contracts: { pay: { effect: "destructive", ...facts } }
          }),
          messages: ["Pay"],
          script: [[{ call: "pay", params: { order: "7" } }], "Paid."],
          invariant: ({ paid }) => paid === 1
        },
        { faults: "strict", only: [fault], traces: false }
      )
    await expect(sweep({ repeat: "natural" })).rejects.toThrow("`pay` ran for both requests")
    await sweep({ identity: ["order"], once: true })
  }
)

it.live.each([
  [Contract.request(), 502, 1, {}],
  [Contract.request(), 502, 0, { owner: "ada" }],
  [Contract.request(), 400, 0, {}],
  [Contract.request({ repeat: "keyed" }), 502, 0, {}],
  [Contract.request({ identity: () => "refund 7" }), 502, 0, {}]
] as const)(
  "a job warns of a doubt only if the next request would not find it %#",
  ([contract, status, expected, owner]) =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const Mail = Tool.fromPromise("mail", {
        contract,
        execute: () => Promise.reject(Object.assign(new Error("failed"), { status }))
      })
      yield* Agent.make("support", { tools: [Mail] })
        .run("Confirm it")
        .pipe(
          Session.run({ id: "request-1", log: Log.memory(), ...owner }),
          Effect.provide([
            ScriptedModel.byPlace([[{ call: "mail" }], "Done."]),
            Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
          ]),
          Effect.exit
        )
      assert.lengthOf(
        lines.filter((line) => line.includes("only this job blocks its duplicate")),
        expected
      )
    })
)
