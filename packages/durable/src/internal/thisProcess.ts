import { isWorkerd } from "@toolscope/core/internal/shared/platform"
import { randomUUID } from "node:crypto"
import { hostname } from "node:os"
import type { Process } from "./types.ts"

let isolate: string | undefined

/** Names this process as the owner of a session. */
export const thisProcess = (): Process => ({
  host: isWorkerd() ? (isolate ??= `worker-${randomUUID()}`) : hostname(),
  pid: process.pid
})
