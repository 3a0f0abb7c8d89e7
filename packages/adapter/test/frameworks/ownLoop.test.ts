import { assert, it } from "@effect/vitest"
import { vi } from "vitest"
import { withFrameworks, write } from "../../../integration/test/manual/programs.ts"

it("the manual's loop on the official OpenAI client prints what its page says", async () => {
  const loops = withFrameworks.filter(({ code }) => code.includes('from "openai"'))
  assert.lengthOf(loops, 1)
  const { file, prints } = write("ownLoop", loops)[0]!
  using log = vi.spyOn(console, "log")
  await import(file)
  assert.deepStrictEqual(log.mock.calls.flat(), [...prints!])
})
