/**
 * Checks that each public schema has exactly the keys of its type in `Format`, at every depth, optional keys included.
 *
 * `satisfies Schema.Codec<T>` cannot do this: it accepts a schema that lacks an optional key, and such a schema drops that
 * key when it decodes or encodes.
 */
import type * as Contract from "../../Contract.ts"
import type * as Format from "../../Format.ts"
import type * as Question from "../../Question.ts"
import type { Event, Report } from "./schemas.ts"

type List = ReadonlyArray<unknown>
type Items<T> = Extract<T, List>[number]
type Objects<T> = Exclude<Extract<T, object>, List>
type KeysOf<T> = T extends unknown ? Extract<keyof T, string> : never
type FieldOf<T, Key> = T extends unknown ? (Key extends keyof T ? T[Key] : never) : never

/** Reports nest without end. This reaches the fields of an inner call's effects, in the report of an event. */
type MaxDepth = 8

/** The path of each key in `T`. The keys of a record count as `*`, and those inside any JSON do not count. */
type Paths<T, Path extends string, Depth extends List = []> = Depth["length"] extends MaxDepth
  ? never
  : [T] extends [never]
    ? never
    : Format.Json extends T
      ? never
      : Paths<Items<T>, `${Path}[]`, [...Depth, 0]> | PathsOfFields<Objects<T>, Path, [...Depth, 0]>

type PathsOfFields<T, Path extends string, Depth extends List, Key = KeysOf<T>> = Key extends string
  ? `${Path}.${Show<Key>}` | Paths<FieldOf<T, Key>, `${Path}.${Show<Key>}`, Depth>
  : never

type Show<Key extends string> = string extends Key ? "*" : Key

type PathsOfEvents<T> = T extends { readonly type: infer Kind extends string } ? Paths<T, `Event(${Kind})`> : never

/** The condition makes the compiler print the sentences, and not every path of both arguments. */
type Mismatches<InType extends string, InSchema extends string> = [InType | InSchema] extends [never]
  ? never
  : | `${Exclude<InType, InSchema>} is in the type of Format, but not in its schema, which would drop it: add it to the schema`
    | `${Exclude<InSchema, InType>} is in the schema, but not in its type: add it to the type in Format`

/** Fails to compile if there are mismatches, and the compiler's error quotes them. */
type None<Found extends never> = Found

/** `Format` has no type for this event, because no run emits it. */
type RunEvent = Exclude<typeof Event.Type, { readonly type: "journal.dropped" }>

export type Checks = [
  None<Mismatches<Paths<Format.Report, "Report">, Paths<typeof Report.Type, "Report">>>,
  None<Mismatches<PathsOfEvents<Format.RunEvent>, PathsOfEvents<RunEvent>>>,
  None<Mismatches<Paths<Format.Question, "Question">, Paths<typeof Question.Json.Type, "Question">>>,
  None<Mismatches<Paths<Format.ContractData, "Contract">, Paths<typeof Contract.Data.Type, "Contract">>>
]
