import { isWorkerd } from "@toolscope/core/internal/shared/platform"
import { randomUUID } from "node:crypto"
import { hostname } from "node:os"
import type { Process } from "./types.ts"

/** Stands in for the host name in Cloudflare's workerd, so that each isolate counts as a process of its own. */
let isolateName: string | undefined

/** Names this process as the owner of a session. */
export const thisProcess = (): Process => ({
  host: isWorkerd() ? (isolateName ??= `worker-${randomUUID()}`) : hostname(),
  pid: process.pid
})
