/**
 * Copies the rows of an SQLite log into a golden file, and back.
 */
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { DatabaseSync } from "node:sqlite"

const columns = { ticks: "session, seq, time, body, owner", mail: "session, question, asked, body" }

export const dump = (file: string, path: string): void => {
  using database = new DatabaseSync(file)
  const rowsOf = ([table, names]: [string, string]) => [
    table,
    database.prepare(`SELECT ${names} FROM toolscope_${table}`).all()
  ]
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(Object.entries(columns).map(rowsOf)), null, 2)}\n`)
}

export const restore = Effect.fnUntraced(function* (file: string, path: string) {
  yield* Effect.scoped(SqliteLog.make(file))
  using database = new DatabaseSync(file)
  const stored = JSON.parse(readFileSync(path, "utf8"))
  const session = database.prepare(
    "INSERT OR IGNORE INTO toolscope_sessions (id, owner, host, pid) VALUES (?, ?, '', 0)"
  )
  for (const row of stored.ticks) session.run(row.session, row.owner)
  for (const [table, names] of Object.entries(columns)) {
    const insert = database.prepare(
      `INSERT INTO toolscope_${table} (${names}) VALUES (${names.replaceAll(/\w+/g, ":$&")})`
    )
    for (const row of stored[table]) insert.run(row)
  }
})
