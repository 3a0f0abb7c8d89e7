/**
 * langchain's `createAgent` with the middleware of `@toolscope/langgraph`.
 */
import { createAgent, fakeModel } from "langchain"
import { versionOf } from "./common.ts"
import { adapter, checkpointer, modelOf, runnerOf, toolsOf } from "./toolscope-langchain-shared.ts"
import { optionsOf } from "./toolscope-shared.ts"

export default runnerOf("langchain createAgent with Toolscope", versionOf("langchain"), (turn, forEver) => {
  const model = fakeModel()
  for (let i = 0; i < 100; i++) model.respond(modelOf(turn, forEver))
  const middleware = [adapter.toolscopeMiddleware(optionsOf(turn))]
  return createAgent({ model, tools: toolsOf(turn), checkpointer, middleware })
})
