/**
 * Shows `authorize` the input with which a tool would run, after the defaults and transforms of its schema.
 *
 * Plans and the rule against duplicates keep the model's own input, because a default such as a new id would make equal calls differ.
 *
 * A *fingerprint* is a call's tool and unparsed input as text.
 */
import type { Authorize } from "@toolscope/promise"
import { copyCallWith, pathAndKeyByCall } from "@toolscope/promise/internal/shared/authorize"
import { isObject } from "effect/Predicate"
import { jsonOf } from "./json.ts"
import type { Request } from "./types.ts"

/** A call as `authorize` sees it: its tool, contract and parameters. */
type PlannedCall = Parameters<Authorize>[0]["around"][number]

/** The parsed inputs of one turn, by the fingerprints of its calls. */
type ParsedByFingerprint = ReadonlyMap<string, unknown>

interface RunningTurn {
  readonly requests: ReadonlyArray<Request>
  parsing?: Promise<ParsedByFingerprint>
  parsed?: ParsedByFingerprint
}

const fingerprint = (tool: string, params: unknown): string => JSON.stringify([tool, params])

const parseTurn = async ({ requests }: RunningTurn): Promise<ParsedByFingerprint> => {
  const parsed = new Map<string, unknown>()
  // Ignore errors of parsing: the rule gets invalid input as it is, and the framework then refuses it with its own
  // message.
  await Promise.allSettled(
    requests.map(async ({ input, parse, tool }) => {
      const value = await parse?.()
      // Keep only objects. LangChain unwraps `{ input }` for a tool that takes a string, but a rule reads parameters by
      // name.
      if (isObject(value)) parsed.set(fingerprint(tool, jsonOf(input)), jsonOf(value))
    })
  )
  return parsed
}

const withParsedParams = (call: PlannedCall, turns: Iterable<RunningTurn>): PlannedCall => {
  const { contract, params, tool } = call
  const key = fingerprint(tool, jsonOf(params))
  for (const { parsed } of turns) if (parsed?.has(key) === true) return { contract, tool, params: parsed.get(key) }
  return { contract, tool, params }
}

export class ParsedInputs {
  /** The running turns, by the idempotency keys of their calls. */
  private readonly turns = new Map<string, RunningTurn>()

  open(keys: ReadonlyMap<{ readonly request: Request }, string>): void {
    const turn = { requests: Array.from(keys.keys(), ({ request }) => request) }
    for (const key of keys.values()) this.turns.set(key, turn)
  }

  close(keys: Iterable<string>): void {
    for (const key of keys) this.turns.delete(key)
  }

  /**
   * Wraps `authorize` so that it gets parsed inputs: for the call, the calls that enclose it (`around`), and the others of
   * its turn (`beside`). Parsing is part of the rule, so the rule's time limit and a stop end it too.
   */
  wrapAuthorize(authorize: Authorize): Authorize {
    return async (call) => {
      const around = call.around.map((enclosingCall) => withParsedParams(enclosingCall, this.turns.values()))
      const turn = this.turns.get(pathAndKeyByCall.get(call)?.key ?? "")
      // The call is none of the framework's, for example because a tool has made it, so it has no parsed input.
      if (turn === undefined) return authorize(copyCallWith(call, { around }))
      turn.parsed = await (turn.parsing ??= parseTurn(turn))
      return authorize(
        copyCallWith(call, {
          ...withParsedParams(call, [turn]),
          around,
          get beside() {
            return call.beside.map((sibling) => withParsedParams(sibling, [turn]))
          }
        })
      )
    }
  }
}
