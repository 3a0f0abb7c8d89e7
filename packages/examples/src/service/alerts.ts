import type { Inbox } from "@toolscope/core"
import * as Effect from "effect/Effect"

/** In your application: page somebody. */
export const inbox: Inbox.Options = {
  onPerson: ({ id, session }) => Effect.logError(`job ${session} needs a person: toolscope inbox show ${id}`)
}
