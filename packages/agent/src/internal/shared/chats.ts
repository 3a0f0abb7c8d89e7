/**
 * The parts of the agent on which `createChats` builds.
 */
export { asJson } from "../aiSdk/carried.ts"
export { promptOf } from "../aiSdk/imported.ts"
export { ofTools } from "../aiSdk/languageModel.ts"
export { messagesOf } from "../aiSdk/request.ts"
export type { Given as ModelPart } from "../aiSdk/response.ts"
export type { Prompt } from "../effectAi.ts"
export { Asking, MakeSteps, type Page, Scene, type Steps } from "../model/steps.ts"
export type { Answer, Result } from "../provider/ai.ts"
export type { Chunk } from "../provider/passed.ts"
export { browserTool } from "../routes/browser.ts"
export { OnPost } from "../routes/http.ts"
export { importChat, readMessages } from "../routes/transfer.ts"
export { hasCaveat } from "../service/events/transcript.ts"
export { policyName } from "../tools/agentTools.ts"
export { CallIds } from "../tools/toolkit.ts"
