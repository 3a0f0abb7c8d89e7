/**
 * Sees whether this process still holds SQLite's lock on a file, and whether the file still has its write-ahead log.
 *
 * POSIX ends all locks of a process on a file when any of its code closes that file, as a tool does that searches the
 * folder. Another process then takes itself for the last user, and removes the write-ahead log when it ends. SQLite does
 * not notice, and confirms commits to a file that no longer has a name.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { SqlClient } from "effect/sql/SqlClient"
import { SqlError, UnknownError } from "effect/sql/SqlError"
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync, statSync } from "node:fs"

/** Returns the full path of the client's file, or `""` in memory. Reads from it first, so that SQLite takes its locks. */
export const findDatabaseFile = (sql: SqlClient): Effect.Effect<string, SqlError> =>
  Effect.map(
    Effect.andThen(sql`PRAGMA schema_version`, sql<{ readonly file: string }>`PRAGMA database_list`),
    ([main]) => main?.file ?? ""
  )

const removedWalError = (file: string): SqlError => {
  const message = `another process has removed the write-ahead log of ${file}, so further commits would be lost: restart this process. Its code must not open that file, because closing it ends SQLite's locks`
  return new SqlError({ reason: new UnknownError({ cause: new Error(message), message }) })
}

/** Returns a check that fails once the present write-ahead log is gone, or `undefined` if the file has none. */
export const makeWalCheck = (file: string): Effect.Effect<void, SqlError> | undefined => {
  const wal = `${file}-wal`
  // SQLite keeps our write-ahead log open, so no later one can get its inode.
  const readInode = (): number | undefined => statSync(wal, { throwIfNoEntry: false })?.ino
  const inode = file === "" ? undefined : readInode()
  if (inode === undefined) return undefined
  return Effect.suspend(() => (readInode() === inode ? Effect.void : Effect.fail(removedWalError(file))))
}

const lockLine = "\nlock:"

/** Returns the path at which Linux describes the descriptor that has locked `file`. Other systems do not tell. */
const findLockInfo = (file: string): string | undefined => {
  const holdsLock = (descriptor: string): boolean =>
    // another thread may have closed the descriptor since it was listed
    Result.getOrElse(
      Result.try(
        () =>
          readlinkSync(`/proc/self/fd/${descriptor}`) === file &&
          readFileSync(`/proc/self/fdinfo/${descriptor}`, "latin1").includes(lockLine)
      ),
      () => false
    )
  const descriptor = Result.getOrUndefined(Result.try(() => readdirSync("/proc/self/fd")))?.find(holdsLock)
  return descriptor && `/proc/self/fdinfo/${descriptor}`
}

/** Returns a function that says whether the present lock on `file` has ended. It never does if we cannot see that lock. */
export const watchLock = (file: string): Effect.Effect<() => boolean, never, Scope.Scope> =>
  Effect.suspend(() => {
    const path = findLockInfo(file)
    if (path === undefined) return Effect.succeed(() => false)
    const text = Buffer.alloc(512)
    const openInfo = Effect.acquireRelease(
      Effect.sync(() => openSync(path, "r")),
      (info) => Effect.sync(() => closeSync(info))
    )
    return Effect.map(openInfo, (info) => () => !text.subarray(0, readSync(info, text, 0, 512, 0)).includes(lockLine))
  })
