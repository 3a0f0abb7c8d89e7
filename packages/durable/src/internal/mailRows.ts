/**
 * Reads and writes mailboxes, whose entries are the rows of `toolscope_mail`.
 *
 * Say two people answer the same question at once. Both post an entry with the same name and time (the columns
 * `question` and `asked`), so the primary key lets only the first one in. The job reads that entry, and then drops it.
 *
 * The column `session` names the mailbox. That is the id of a session, or a name derived from it, as for the inbox's
 * records or a page of a chat's events.
 *
 * After the restore of a backup, an operator may *hold* a session (`holds.ts`), so that it repeats no write that the log
 * has forgotten. Its mailbox then refuses whatever would let the job proceed: a message, or a *consent*, which is any
 * answer but a denial.
 */
import { IsPoll } from "@toolscope/core/internal/shared/store"
import { type MailName, packedPageEntryName, makeMailEntry } from "@toolscope/core/internal/shared/chats"
import { claimsSuffix } from "@toolscope/core/internal/shared/inbox"
import type { LogError, Mail } from "@toolscope/core/Log"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { flow } from "effect/Function"
import { isString } from "effect/Predicate"
import type { Json } from "effect/Schema"
import type { SqlError } from "effect/sql/SqlError"
import type { Fragment } from "effect/sql/Statement"
import type { RowCodec } from "../Encryption.ts"
import type { makeEncryptedClaims } from "./claimRows.ts"
import { isDurableObject } from "./drivers.ts"
import { insertWithTimeoutRetry, retryTransient, toLogError, retryOnConflict } from "./failure.ts"
import { isMessageOrConsent, isHeld, refuseIfHeld } from "./holds.ts"
import { mailKey } from "./ids.ts"
import { forceSyncCommit } from "./postgres.ts"
import { rebuildRecordFromName } from "./namedRecords.ts"
import { selectMailByNames } from "./peek.ts"
import { makeSharedPoll } from "./sharedPoll.ts"
import type { LogSetup } from "./logSetup.ts"
import { decodeRow, mailRowIdentity } from "./rowText.ts"

export interface MailRow {
  readonly question: string
  readonly asked: number | string
  readonly body: string
}

export type MailRows = ReturnType<typeof makeMailRows>

/** `encryptedClaims` is absent in a log without a key. */
export const makeMailRows = (
  { asLogOperation, encryption, sql, usesPostgres }: LogSetup,
  encryptedClaims: ReturnType<typeof makeEncryptedClaims> | undefined
) => {
  // ---- reading

  /** If the row cannot be decoded, tries to rebuild it from its name, which works for some records of the inbox. */
  const decodeMail = (session: string, { asked, body, question }: MailRow, codec = encryption) =>
    decodeRow<Mail>(
      session,
      `the answer to ${question}`,
      mailRowIdentity(session, question, Number(asked)),
      body,
      codec
    ).pipe(Effect.catch((error) => rebuildRecordFromName(sql, session, question, error)))

  const readMailRows = (session: string, codec: RowCodec, limit = sql``) =>
    Effect.flatMap(
      retryTransient(sql<MailRow>`
          SELECT question, asked, body FROM toolscope_mail
          WHERE session = ${session} AND body IS NOT NULL ORDER BY question, asked ${limit}`),
      Effect.forEach((row) => decodeMail(session, row, codec))
    )

  /**
   * Reads a mailbox. Each identity under `Contract.once` has one for its *claims*, which say which calls have begun
   * that write. An encrypted log stores those under a secret name and a key of their own.
   */
  const readMailbox = (session: string): Effect.Effect<ReadonlyArray<Mail>, SqlError | LogError> =>
    encryptedClaims !== undefined && session.endsWith(claimsSuffix)
      ? Effect.flatMap(encryptedClaims.find(session), (hiddenMailbox) =>
          hiddenMailbox ? readMailRows(hiddenMailbox.name, hiddenMailbox.codec) : Effect.succeed([])
        )
      : readMailRows(session, encryption)

  const readNamedMail = (names: ReadonlyArray<MailName>) =>
    Effect.flatMap(
      selectMailByNames<MailRow & { readonly session: string }>(sql, "session, question, asked, body", names),
      (rows) =>
        Effect.forEach(
          rows.filter(({ body }) => isString(body)),
          (row) => decodeMail(row.session, row)
        )
    )

  const readMailboxes = (sessions: ReadonlyArray<string>) => {
    const names = sessions.map((session) => [session] as const)
    return Effect.flatMap(
      selectMailByNames<MailRow & { readonly session: string }>(sql, "session, question, asked, body", names),
      (rows) => {
        // A question that was asked again has another time, and so may have a second answer. A job reads the later one.
        const oldestFirst = rows.toSorted((a, b) => Number(a.asked) - Number(b.asked))
        const rowsBySession = Map.groupBy(oldestFirst, ({ session }) => session)
        return Effect.forEach(sessions, (id) =>
          Effect.forEach(rowsBySession.get(id) ?? [], (row) => decodeMail(id, row))
        )
      }
    )
  }

  const pollMailbox = makeSharedPoll(flow(readMailbox, asLogOperation), flow(readMailboxes, asLogOperation))

  /** Reads the mailbox of a running job. SQLite needs no round trip, so its polls do not wait for each other. */
  const readOwnMailbox = (session: string) => {
    const readNow = asLogOperation(readMailbox(session))
    return usesPostgres ? Effect.flatMap(IsPoll, (isPoll) => (isPoll ? pollMailbox(session) : readNow)) : readNow
  }

  // ---- writing

  /**
   * True unless this page of a chat's events was packed into one row. Packing deletes the rows whose keys would
   * refuse a second event with the same name, so an insert must check this.
   */
  const isUnpacked = (pageMailbox: string): Fragment =>
    sql`NOT EXISTS (SELECT 1 FROM toolscope_mail WHERE session = ${pageMailbox} AND question = '${sql.literal(packedPageEntryName)}')`

  /** The text of an insert into a mailbox. Each `${0}` only reserves a parameter, and so does each `""` below. */
  const compileMailInsert = (condition: Fragment): string =>
    sql`INSERT INTO toolscope_mail (session, question, asked, body) SELECT ${0}, ${0}, ${0}, ${0}
        WHERE ${condition} ON CONFLICT (session, question, asked) DO NOTHING RETURNING 1`.compile()[0]
  const postUnlessPackedText = compileMailInsert(sql`${forceSyncCommit(sql)} AND ${isUnpacked("")}`)
  const postUnlessHeldText = compileMailInsert(sql`${forceSyncCommit(sql)} AND NOT ${isHeld(sql, "")}`)

  const encodeMail = (session: string, mail: Mail, codec = encryption) => {
    const question = mailKey(sql, session, mail.question)
    const asked = mail.askedAt
    const encode = () => codec.encode(JSON.stringify(mail), mailRowIdentity(session, question, asked))
    return Effect.try({ try: () => ({ session, question, asked, body: encode() }), catch: toLogError })
  }

  /** Stores all entries or none. Returns `false` if one of their names is taken, or if the page is packed. */
  const postAll = Effect.fnUntraced(function* (session: string, mail: Arr.NonEmptyReadonlyArray<Mail>) {
    const rows = yield* Effect.forEach(mail, (entry) => encodeMail(session, entry))
    // The rows must share one statement, but a Durable Object takes few parameters. So there we pass them as one JSON
    // array.
    const values = isDurableObject(sql)
      ? sql`SELECT value->>'question' AS column1, value->>'asked' AS column2, value->>'body' AS column3
            FROM json_each(${JSON.stringify(rows)})`
      : sql`VALUES ${sql.csv(rows.map(({ asked, body, question }) => sql`(${question}, ${asked}, ${body})`))}`
    const insert = sql`INSERT INTO toolscope_mail (session, question, asked, body)
        SELECT ${session}, column1, CAST(column2 AS bigint), column3 FROM (${values}) AS entries
        WHERE ${forceSyncCommit(sql)} AND ${isUnpacked(session)} RETURNING 1`
    return yield* Effect.catchIf(
      Effect.map(retryOnConflict(insert), Arr.isReadonlyArrayNonEmpty),
      ({ reason }: SqlError) => ["ConstraintError", "UniqueViolation"].includes(reason._tag),
      () => Effect.succeed(false)
    )
  })

  const post = Effect.fnUntraced(function* (mailbox: string, mail: Mail) {
    const hiddenMailbox =
      encryptedClaims !== undefined && mailbox.endsWith(claimsSuffix)
        ? yield* encryptedClaims.findOrMake(mailbox)
        : undefined
    const session = hiddenMailbox?.name ?? mailbox
    const row = Object.values(yield* encodeMail(session, mail, hiddenMailbox?.codec))
    // a message or a consent goes to a session's own mailbox, which may be held, and is never a packed page
    const insert = sql.unsafe(isMessageOrConsent(mail) ? postUnlessHeldText : postUnlessPackedText, [...row, session])
    // Do not retry after a lost connection: our row may be stored, and the retry would mistake it for somebody
    // else's.
    const isFirst = (yield* insertWithTimeoutRetry(insert, ({ length }) => length > 0)).length > 0
    if (!isFirst && isMessageOrConsent(mail)) yield* refuseIfHeld(sql, session)
    return isFirst
  })

  /** Replaces all entries of a page of a chat's events with one. */
  const pack = Effect.fnUntraced(function* (pageMailbox: string, packed: Json) {
    const { body } = yield* encodeMail(pageMailbox, makeMailEntry(packedPageEntryName, packed))
    const clear = sql`DELETE FROM toolscope_mail WHERE session = ${pageMailbox} AND question <> ${packedPageEntryName}`
    // Insert only if `clear` has found rows, so that we do not recreate a page that was deleted meanwhile.
    const insert = (pageExisted: Fragment) => sql`INSERT INTO toolscope_mail (session, question, asked, body)
        SELECT ${pageMailbox}, ${packedPageEntryName}, 0, ${body} WHERE ${pageExisted} ON CONFLICT DO NOTHING`
    yield* retryTransient(
      usesPostgres
        ? sql`WITH cleared AS (${clear} RETURNING 1) ${insert(sql`EXISTS (SELECT 1 FROM cleared)`)}`
        : sql.withTransaction(Effect.andThen(clear, insert(sql`changes() > 0`)))
    )
  })

  const drop = (session: string, { askedAt, question }: Mail, isUsed = false) => {
    // Also try the question's plain id as a key, because earlier versions stored every reply under it.
    const keys = [mailKey(sql, session, question), ...(question.includes("\0") ? [] : [question])]
    const whereEntry = sql`WHERE session = ${session} AND ${sql.in("question", keys)} AND asked = ${askedAt}`
    // If the reply was used, keep its row without a body, so that a later reply to the same question is refused.
    return asLogOperation(
      retryTransient(
        isUsed
          ? sql`UPDATE toolscope_mail SET body = NULL ${whereEntry}`
          : sql`DELETE FROM toolscope_mail ${whereEntry}`
      )
    )
  }

  return {
    decodeMail,
    readMailRows,
    readMailbox,
    readNamedMail,
    readMailboxes,
    readOwnMailbox,
    encodeMail,
    postAll,
    post,
    pack,
    drop
  }
}
