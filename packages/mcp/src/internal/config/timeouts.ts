/** Warns of the time limits that we ignore or may misread. Other clients read the same files, so we refuse none. */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Duration from "effect/Duration"
import { escapeToken } from "effect/JsonPointer"
import * as Option from "effect/Option"
import { warnOfUnreadTimeout } from "./serverEntry.ts"
import type { Resolved } from "./variables.ts"

/** We read these as seconds, but their authors mostly mean milliseconds. */
const ambiguous: ReadonlyArray<number> = [1_000, 1_500, 2_000, 2_500, 3_000, 3_500]

const warnOfStartTimeout = (where: string, given: Duration.Input | undefined): void => {
  if (Option.isNone(Duration.fromInput(given ?? 0)))
    warnOnce(`${where} cannot be read, so the default applies: write milliseconds, or text such as "2 minutes"`)
}

/** A configuration that code has made may not have been decoded, so we check its entries here too. */
export const warnOfTimeouts = (servers: ReadonlyArray<Resolved>, startTimeout: Duration.Input | undefined): void => {
  warnOfStartTimeout("the option startTimeout", startTimeout)
  for (const { name, server } of servers) {
    const at = `/mcpServers/${escapeToken(name)}`
    const timeout = Number(server.timeout)
    warnOfUnreadTimeout(at, server)
    if (ambiguous.includes(timeout))
      warnOnce(`${at}/timeout is ${timeout}, which means seconds: write "${timeout} seconds" or "${timeout} ms"`)
    warnOfStartTimeout(`${at}/toolscope/startTimeout`, server.toolscope?.startTimeout)
  }
}
