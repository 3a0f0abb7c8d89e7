/**
 * A scripted model does just what each result advises. It is never refused for that, and writes nothing twice.
 */
import { MockLanguageModelV4 } from "ai/test"
import { expect, it } from "vitest"
import { arms, play } from "../outside/errands/arms.ts"
import { streamAnswer } from "../outside/errands/answers.ts"
import { type Errand, errands } from "../outside/errands/errands.ts"

type Call = NonNullable<Errand["write"]>

const obey = (write: Call, result: string | undefined): Call | undefined => {
  const read = /look with (\w+)/i.exec(result ?? "")?.[1] as Call["call"] | undefined
  if (read !== undefined) return { call: read, params: read === "find_cases" ? write.params : {} }
  return result === undefined || /"value":\[\]|is safe|did not take/.test(result) ? write : undefined
}

const scripted = (next: (result: string | undefined) => Call | undefined, read: Array<string> = []) =>
  new MockLanguageModelV4({
    doStream: async ({ prompt }) => {
      const last = JSON.stringify(prompt.at(-1))
      const call = next(read.push(last) === 1 ? undefined : last)
      return { stream: streamAnswer(call ? [{ name: call.call, arguments: call.params }] : "Done.", read.length) }
    }
  })

const needPerson = ["transfer lost", "transfer lost, user has asked the bank", "notice refused, 429"]

it.each([
  ["agent", [...needPerson, "case lost, 503", "order lost, 500", "notice unsent"]],
  ["agentWithKinds", needPerson]
] as const)("%s refuses no step that it has advised", async (arm, undone) => {
  for (const [name, make] of Object.entries(errands)) {
    const [errand, read] = [make(), [] as Array<string>]
    if (errand.write === undefined) continue
    const { error, verdict } = await play(
      arms[arm],
      errand,
      scripted((result) => obey(errand.write!, result), read)
    )
    expect([name, error, verdict]).toEqual([name, undefined, undone.includes(name) ? "not done" : "right"])
    expect(read.join()).not.toMatch(/Not run|idempotencyKeys|unexplained|rejected:/)
  }
})

it("the ledger shows the duplicate of a model that repeats after any error", async () => {
  const errand = errands["transfer made, 502"]!()
  const model = scripted((result = "error") => (result.includes("error") ? errand.write : undefined))
  expect(await play(arms.direct, errand, model)).toMatchObject({ verdict: "twice", turns: 3 })
})
