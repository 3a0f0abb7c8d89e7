/**
 * `npm run demo:agent` as people run it: with the scripted models, and with a server in their place.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { execFile, spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"
import { type Request, serve } from "../../../integration/test/providers/completions.ts"

const main = fileURLToPath(new URL("../../src/agent/main.ts", import.meta.url))

interface Ended {
  readonly code: number
  readonly stdout: string
}

const run = (env: Record<string, string> = {}): Promise<Ended> =>
  new Promise((resolve) => {
    const { FORCE_COLOR: _, OPENAI_API_KEY: _key, OPENAI_BASE_URL: _url, OPENAI_MODEL: _model, ...own } = process.env
    const options = { env: { ...own, NO_COLOR: "1", ...env } }
    const child = execFile(process.execPath, ["--conditions=@toolscope/source", main], options, (error, stdout) => {
      resolve({ code: error === null ? 0 : Number(error.code), stdout })
    })
    child.stdin?.end()
  })

describe("the agent demo", () => {
  it("plans again when an essential call fails, reads a message meanwhile, has an agent book, and shows all of it", async () => {
    const { code, stdout } = await run()
    assert.strictEqual(code, 0, stdout)
    const lines = stdout.split("\n").map((line) => line.trim().replaceAll(/ +/g, " "))
    let at = -1
    for (const expected of [
      "turn 1: search_trains, search_hotels, local_news",
      "you: With breakfast, please.",
      "search_trains started",
      "search_trains Failed",
      "search_trains Failed: NoSeats: the night train is sold out on Friday. Nothing was changed.",
      "search_hotels Stopped: an essential call failed (call_1_1). Nothing was changed.",
      "15 tokens so far",
      "the agent reads: With breakfast, please.",
      "turn 2: fanout",
      "the plan succeeded",
      '/ride/train {"train":"NJ 233 on Thursday","euros":89}',
      "turn 3: booker",
      "booker started",
      "turn 1: book, book",
      'book Allow book to run? It may make a change that cannot be undone. {"what":"Albergo del Sole","euros":140}',
      "a script says yes",
      'book "booked: NJ 233 on Thursday"',
      "Both are booked.",
      'booker "Both are booked."',
      "You leave on Thursday night with NJ 233 and stay at the Albergo del Sole, with breakfast: 229 euros in all."
    ]) {
      const next = lines.indexOf(expected, at + 1)
      assert.isAbove(next, at, `${expected}\n${stdout}`)
      at = next
    }
    assert.include(stdout, "Answered, after 4 turns")
  })

  it("points to the command if it is given a prompt", () => {
    const { status, stderr } = spawnSync(process.execPath, ["--conditions=@toolscope/source", main, "Plan a trip"])
    assert.deepStrictEqual([status, /toolscope agent "PROMPT"/.test(String(stderr))], [2, true])
  })

  it.live("runs the same code with a real server, and exits with 1 if that fails", () =>
    Effect.gen(function* () {
      const requests: Array<Request> = []
      const url = yield* serve((request, count) => {
        requests.push(request)
        return count > 1 ? { status: 401 } : { text: "Stay at home." }
      })
      const env = { OPENAI_BASE_URL: url, OPENAI_API_KEY: "key", OPENAI_MODEL: "small" }
      const first = yield* Effect.promise(() => run(env))
      assert.strictEqual(first.code, 0, first.stdout)
      assert.include(first.stdout, "Stay at home.")
      assert.include(
        (requests[0]!.tools ?? []).map((tool) => tool.function.name),
        "fanout"
      )
      assert.notProperty(requests[0], "reasoning_effort")
      const second = yield* Effect.promise(() => run({ OPENAI_BASE_URL: url, OPENAI_API_KEY: "key" }))
      assert.propertyVal(requests[1], "reasoning_effort", "none")
      assert.strictEqual(second.code, 1, second.stdout)
      assert.include(second.stdout, "ModelFailed")
    })
  )
})
