/**
 * The back end of a chat in one function, for the models and tools of the AI SDK. It serves `useChat` and clients of AG-UI.
 *
 * Unlike with `toolscope`, the conversation is stored on the server, and the `Chat` service of `@toolscope/agent` runs the
 * model. An answer continues when its client leaves, and after a restart.
 *
 * @category Connect models
 * @since 0.3.0
 */
export { createChats, createChatsFrom } from "./internal/chat/createChats.ts"
export { currentChat } from "./internal/chat/context.ts"
export type { ChatContext } from "./internal/chat/context.ts"
export type {
  ChatAnswer,
  ChatModels,
  Chats,
  ChatsOptions,
  ChatSettings,
  ChatTools,
  ListedModel
} from "./internal/chat/types.ts"
export { type ChatWriter, writerOf } from "./internal/chat/writer.ts"
