/**
 * The columns of the table all name their conversation, so the row for a run that names none stands here.
 */
import { assert, it } from "@effect/vitest"
import { Agent, AiTools } from "@toolscope/agent"
import { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { composite, direct, modelOf, optionsOf, plan, program, requestOf, run, subAgent } from "./chats.ts"
import { call } from "./path.ts"
import { losing } from "./rules.ts"

for (const [name, route] of Object.entries({ direct, plan, composite, program, subAgent }))
  it.each([false, true])(`${name}: a lost response warns of an unused log, unless named: %s`, async (isNamed) => {
    const [did, lines] = [new Array<string>(), new Array<string>()]
    const setup = { tools: [losing(did)] }
    const answer = Agent.make("shop", optionsOf(route, setup)).run(requestOf([call("pay")]))
    await run(
      Effect.provide(isNamed ? answer.pipe(AiTools.conversation("7")) : answer, [
        modelOf(route, setup, () => {}),
        Log.layerMemory,
        Logger.layer([Logger.map(Logger.formatJson, (line) => lines.push(line))])
      ])
    )
    assert.lengthOf(did, 1)
    assert.lengthOf(
      lines.filter((line) => /pay.*the log does not know/.test(line)),
      isNamed ? 0 : 1
    )
  })
