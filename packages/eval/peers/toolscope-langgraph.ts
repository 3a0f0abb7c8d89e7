/**
 * LangGraph with the `ToolNode` of `@toolscope/langgraph`.
 */
import { END, MessagesAnnotation, START, StateGraph } from "@langchain/langgraph"
import { toolsCondition } from "@langchain/langgraph/prebuilt"
import { versionOf } from "./common.ts"
import { adapter, checkpointer, modelOf, runnerOf, toolsOf } from "./toolscope-langchain-shared.ts"
import { optionsOf } from "./toolscope-shared.ts"

export default runnerOf("LangGraph ToolNode with Toolscope", versionOf("@langchain/langgraph"), (turn, forEver) =>
  new StateGraph(MessagesAnnotation)
    .addNode("model", ({ messages }) => ({ messages: [modelOf(turn, forEver)(messages)] }))
    .addNode("tools", new adapter.ToolNode(toolsOf(turn), optionsOf(turn)))
    .addEdge(START, "model")
    .addConditionalEdges("model", toolsCondition, ["tools", END])
    .addEdge("tools", "model")
    .compile({ checkpointer })
)
