/**
 * Helps an agent to see what its provider says.
 *
 * @since 0.2.0
 */
import type * as HttpClient from "effect/http/HttpClient"
import { watch } from "./internal/provider/streamErrors.ts"

/**
 * Lets agents see the errors in a client's server-sent events, even if the provider package drops or garbles them.
 *
 * The call of the model then fails with the provider's message, and no call of that answer runs. Pass this function as the `transformClient` of a
 * provider package. Agents apply it to `@effect/ai-openai-compat` by themselves. Requests that no agent makes pass unchanged.
 *
 * @example
 * ```ts
 * import { OpenRouterClient } from "@effect/ai-openrouter"
 * import { Provider } from "@toolscope/agent"
 *
 * export const client = OpenRouterClient.layer({ transformClient: Provider.watchStreams })
 * ```
 *
 * @since 0.2.0
 */
export const watchStreams: (client: HttpClient.HttpClient) => HttpClient.HttpClient = watch
