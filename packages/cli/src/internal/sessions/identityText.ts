/**
 * The identity of a tool with `once`, as the command prints it.
 */
import type { ClaimingCall, Holder, Identity } from "@toolscope/core/internal/shared/inbox"
import { shellLine } from "../terminal/shell.ts"
import { clip, oneLine } from "../terminal/text.ts"
import { idOf, meaningOf, statuses, statusOfHolder, tokenOf } from "./identities.ts"
import { dateOf, type Fields, fieldLines, spanOf } from "./inboxText.ts"

const callToJson = ({ call, params, runId, tool }: ClaimingCall): object => ({ runId, call, tool, params })

export const claimingToJson = (call: ClaimingCall): object => ({ id: idOf(call), ...callToJson(call) })

export const identityToJson = (identity: Identity): object => ({
  id: idOf(identity),
  state: identity.state,
  holders: identity.holders.map(({ call, open, ...holder }) => ({
    ...holder,
    ...(call === undefined ? { deleted: true } : callToJson(call)),
    entries: open.map(({ id }) => id)
  })),
  releases: identity.releases,
  token: tokenOf(identity)
})

const holderFields = (holder: Holder, now: number): Fields => {
  const { at, call, requestIds = [], session } = holder
  return [
    ["session", call === undefined ? `${session} (deleted)` : session],
    ["call", call && `${call.tool}, ${call.call} in ${call.runId}`],
    ["state", statusOfHolder(holder).words.toLowerCase()],
    ["began", at === undefined ? undefined : `${dateOf(at)} UTC, ${spanOf(now - at)} ago`],
    ["parameters", call && JSON.stringify(call.params)],
    ...requestIds.map((id) => ["request id", id] as const)
  ]
}

/** `log` holds the flag that names the log. */
export const identityText = (identity: Identity, now: number, log: ReadonlyArray<string>): string => {
  const { holders, releases, state } = identity
  const command = (...words: ReadonlyArray<string>) => `  ${shellLine(["toolscope", "inbox", ...words, ...log])}`
  const released = releases.map(
    ({ at, by, note }) => ["released", `${dateOf(at)} UTC${by ? `, by ${by}` : ""}${note ? `: ${note}` : ""}`] as const
  )
  const blocks = [...holders.map((holder) => holderFields(holder, now)), released].filter(({ length }) => length > 0)
  const token = tokenOf(identity)
  return [
    `identity ${idOf(identity)}: ${statuses[state].words.toLowerCase()}`,
    ...blocks.flatMap((fields) => [...fieldLines(fields), ""]),
    meaningOf(identity).replaceAll(". ", ".\n"),
    ...holders.flatMap(({ open }) => open.map(({ id }) => command("show", id))),
    // without a note, the line is refused, so pasting it releases nothing
    ...(token === undefined
      ? []
      : ["To release it, add your reason to this line:", `${command("release", token)} --note`]),
    ""
  ].join("\n")
}

/** Names the identity of a call on one line. */
export const claimingLine = (call: ClaimingCall): string =>
  `identity ${idOf(call)}: ${oneLine(call.tool)} ${clip(oneLine(JSON.stringify(call.params)), 100)}`

export const identityCommand = (id: string, log: ReadonlyArray<string>): string =>
  shellLine(["toolscope", "inbox", "identity", id, ...log])
