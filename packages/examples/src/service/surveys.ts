/**
 * Each night, one job asks for a rating of each ticket of the past day. A child for each ticket sends the mail, and waits for a webhook.
 */
import { Program } from "@toolscope/cluster"
import { Fanout, Session, Signal } from "@toolscope/core"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { inbox } from "./alerts.ts"
import { SendMail } from "./pipeline.ts"

export const Rated = Signal.make("rated", Schema.Int)

export const surveyOf = (ticket: string): string => `${ticket}/survey`

const TicketRow = Schema.Struct({ id: Schema.String, customer: Schema.String })

/** At most five mails are under way. A survey that waits for its rating takes no place. */
const Survey = Program.make("Survey", { input: TicketRow, success: Schema.NullOr(Schema.Int), concurrency: 5 })

const askForRating = Effect.fn(function* ({ customer, id }: typeof TicketRow.Type) {
  yield* Fanout.call(SendMail, { to: customer, text: `How did we do with ticket ${id}?` })
  return yield* Effect.timeoutOrElse(Rated.await, { duration: "20 hours", orElse: () => Effect.succeed(null) })
}, Effect.orDie)

/** An operator may stop one survey. If that failed the nightly job, all other surveys would be stopped with it. */
const ratingOf = (ticket: typeof TicketRow.Type) =>
  Survey.run(surveyOf(ticket.id), ticket).pipe(Effect.catchTag("ProgramError", () => Effect.succeed(null)))

/** Its input is the end of the day, in milliseconds since 1970. */
const Nightly = Program.make("Nightly", { input: Schema.Int })

const surveyDay = Effect.fn(function* (end: number) {
  const sql = yield* SqlClient
  const rows = sql<typeof TicketRow.Type>`
    SELECT id, customer FROM tickets
    WHERE opened >= ${end - 86_400_000} AND opened < ${end} AND state <> 'cancelled' ORDER BY id`
  const tickets = yield* Session.step("tickets", Effect.orDie(rows), { success: Schema.Array(TicketRow) })
  // oxlint-disable-next-line toolscope/no-unbounded-fan-out -- `Survey` has the limit, and a child that waits must not hold back the next
  const stars = yield* Effect.forEach(tickets, ratingOf, { concurrency: "unbounded" })
  if (stars.length > 0) yield* Effect.log(`ratings of the day: ${JSON.stringify(stars)}`)
}, Effect.orDie)

/** `cron` is in UTC, whose days all have 24 hours. */
export const surveys = (cron: string) =>
  Layer.mergeAll(
    Survey.layer(askForRating, { inbox }),
    Nightly.layer(surveyDay, { inbox }),
    Nightly.schedule(cron, { input: DateTime.toEpochMillis })
  )
