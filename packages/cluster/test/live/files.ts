import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

/** A path for a log, in a folder that is deleted when the scope closes. */
export const newFile = Effect.map(
  Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "toolscope-cluster-"))),
    (path) =>
      Effect.sync(() => {
        rmSync(path, { recursive: true })
      })
  ),
  (folder) => join(folder, "trips.db")
)
