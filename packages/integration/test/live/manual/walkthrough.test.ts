/**
 * The walkthrough works as written, and with its file for Anthropic. `npm run outside llama` tries the one for llama.cpp.
 */
import { assert, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { anthropic } from "../../providers/apis/anthropic.ts"
import { serveApi } from "../../providers/apis/api.ts"
import { root } from "../../manual/programs.ts"
import { answerTo, firstPart, follow, followWith, page, save, wordsOf } from "../../manual/walkthrough.ts"

it("the walkthrough's agent pays once, after an approval and a crash", { timeout: 600_000 }, async () => {
  const { folder, node } = save("walkthrough")
  writeFileSync(join(folder, "tsconfig.json"), /^```json file=tsconfig.json\n([\s\S]*?)^```/m.exec(page)![1]!)
  await node(join(root, "node_modules/ts7/bin/tsc"), "-p", ".")
  await follow(save("first-part", {}, firstPart), firstPart, ["B1", "B2"])
  await follow({ folder, node })

  const printed: Array<string> = []
  for (const [, line] of page.matchAll(/^npx --no-install toolscope (.*)$/gm))
    printed.push(await node(join(root, "packages/cli/src/bin.ts"), ...wordsOf(line!)))
  assert.match(printed[0]!, /trip-2 +succeeded[\s\S]*trip-1 +succeeded/)
  assert.isTrue(existsSync(join(folder, "trip-1.html")))
})

it.live("and does the same with Anthropic's API, whose signed thinking crosses the processes", () =>
  Effect.gen(function* () {
    const url = yield* serveApi(anthropic, (request, count) => {
      const [fault] = anthropic.faultsOf(request)
      if (fault !== undefined) return { status: 400, message: fault }
      const answer = answerTo(request.messages.at(-1))
      if (typeof answer === "string") return { text: answer }
      return {
        reasoning: "Hm.",
        calls: [{ id: `toolu_${count}`, name: answer[0], arguments: JSON.stringify(answer[1]) }]
      }
    })
    yield* Effect.promise(() => followWith("Anthropic", url))
  })
)

it("the walkthrough's sweep passes, and fails once the payment sends no key", async () => {
  const { folder, node } = save("walkthrough-sweep")
  assert.match(await node("--test", "trip.test.ts"), /pass 1\n/)
  const tools = join(folder, "tools.ts")
  writeFileSync(tools, readFileSync(tools, "utf8").replace("headers, body", "body"))
  await expect(node("--test", "trip.test.ts")).rejects.toHaveProperty("stdout", expect.stringContaining("paid twice"))
})

it("the walkthrough's approve does not pay again after a crash, if the hotel takes no keys", async () => {
  const { folder, node } = save("walkthrough-no-keys")
  const tools = join(folder, "tools.ts")
  const withoutKeys = readFileSync(tools, "utf8").replace(/^ {4}repeat: "keyed".*\n/m, "")
  writeFileSync(tools, withoutKeys.replace("headers, body", "body"))
  await node("trip.ts", "run", "trip-1")
  await expect(node("trip.ts", "approve", "trip-1", "--crash")).rejects.toHaveProperty("code", 1)
  await node("trip.ts", "run", "trip-1")
  const printed = await node("trip.ts", "approve", "trip-1")
  assert.deepEqual(Object.values(JSON.parse(readFileSync(join(folder, "hotel.json"), "utf8")).payments), ["B1"])
  assert.notInclude(printed, "booked and paid")
  assert.match(await node(join(root, "packages/cli/src/bin.ts"), "inbox", "--log", "trips.db"), /doubt .*pay/)
})
