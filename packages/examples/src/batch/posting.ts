/** Posts a reply to a made-up shop, in a job of its own, so that a later run recovers from an outage. */
import { Contract, Fanout, type Log, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const IsShopDown: Context.Reference<boolean> = Context.Reference<boolean>("IsShopDown", {
  defaultValue: () => false
})

class TooManyRequests extends Schema.TaggedError<TooManyRequests>()("TooManyRequests", { status: Schema.Int }) {}

const Post = Tool.make("post", {
  parameters: Schema.Struct({ review: Schema.String, reply: Schema.String }),
  failure: TooManyRequests,
  contract: Contract.once(["review"], { isAnswer: Contract.isPlainRefusal }),
  handler: () => IsShopDown.use((isDown) => (isDown ? Effect.fail(new TooManyRequests({ status: 429 })) : Effect.void))
})

export const post: (review: string, reply: string) => Effect.Effect<"posted" | "refused", Error, Log.Current> =
  Effect.fnUntraced(
    function* (review, reply) {
      yield* Fanout.call(Post, { review, reply }).pipe(Session.resumable(`post/${review}`))
      return "posted" as const
    },
    Effect.catchTag("TooManyRequests", () => Effect.succeed("refused" as const))
  )
