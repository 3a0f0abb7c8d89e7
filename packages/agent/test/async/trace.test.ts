/**
 * A trace draws an async call across its turns.
 */
import { assert, it } from "@effect/vitest"
import { Journal } from "@toolscope/core"
import { Svg, Trace } from "@toolscope/trace"
import * as Effect from "effect/Effect"
import { call, World } from "./world.ts"

const draw = async (asyncAfter: string | undefined) => {
  const [w, journal] = [new World(), Journal.memory()]
  const agent = w.agent([w.read("slow", 20), w.read("more", 1)], [[call("slow")], [call("more")]], { asyncAfter })
  await Effect.runPromise(Effect.provideService(agent, Journal.Current, journal))
  const pictures = Svg.render(Trace.make(journal.events)[0]!).split('role="img"')
  return pictures.find((picture) => picture.includes('data-name="/slow"'))!
}

it("draws the later turns below the call that ran on, and only there", async () => {
  assert.match(await draw("2 seconds"), /meanwhile.*data-name="\/more"/s)
  assert.notInclude(await draw(undefined), "meanwhile")
})
