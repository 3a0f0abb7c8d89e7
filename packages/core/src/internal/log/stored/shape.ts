/**
 * Compares a live type with the frozen type of its stored form, at compile time.
 *
 * - Objects must have the same keys at every depth, optional keys included.
 * - The members of a union are paired by their kind: the literal value of a {@link KindKey}. Members without a kind count as one object.
 * - Strings, numbers and booleans must allow the same values.
 * - The comparison ends where the frozen type says `unknown`, and where it refers to itself.
 */

/** A field with one of these names tells the members of a union apart. The first one that a member has counts. */
type KindKey = ["type", "_tag", "kind", "is", "of", "role"]

type Primitive = string | number | boolean | null
type List = ReadonlyArray<unknown>
type Records<T> = Exclude<Extract<T, object>, List>
type Items<T> = Extract<T, List>[number]

/** The kinds of each member, or `""` for a member that has none. */
type KindOf<T, Keys = KindKey> = T extends unknown
  ? Keys extends [infer Key extends string, ...infer Rest]
    ? T extends { readonly [K in Key]: infer Kind extends string }
      ? string extends Kind
        ? KindOf<T, Rest>
        : Kind
      : KindOf<T, Rest>
    : ""
  : never

type MembersOfKind<T, Kind> = T extends unknown ? (Kind extends KindOf<T> ? T : never) : never
/** JSON has only strings as keys, so a record by number equals one by string. */
type KeysOf<T> = T extends unknown ? (number extends keyof T ? string : Extract<keyof T, string>) : never
type FieldOf<T, Key> = T extends unknown ? Exclude<T[(string extends Key ? keyof T : Key) & keyof T], undefined> : never

type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
type IsAmong<T, Types> = Types extends [infer First, ...infer Rest]
  ? IsSame<T, First> extends true
    ? true
    : IsAmong<T, Rest>
  : false

type Lost<Name extends string> =
  `${Name} is in stored logs, but the live type lacks it. Keep the stored name, or translate it where the log is written and read`
type Undeclared<Name extends string> =
  `${Name} would be stored, but its frozen type lacks it. Undo a rename, or declare a new name as docs/contributing/replay.md says`

type Show<Value> = string extends Value ? "string" : number extends Value ? "number" : `${Value & Primitive}`
type NameValues<Values, Path extends string> = Values extends unknown ? `${Path} = ${Show<Values>}` : never

type CompareValues<Live, Frozen, Path extends string> =
  Lost<NameValues<Exclude<Frozen, Live>, Path>> | Undeclared<NameValues<Exclude<Live, Frozen>, Path>>

/** Members may share a declaration on one side only, so the field with their kind need not list the same kinds. */
type NamesKind<T, Key, Kind> = Key extends KindKey[number]
  ? Kind extends ""
    ? false
    : Kind extends FieldOf<T, Key>
      ? true
      : false
  : false

type CompareFields<
  Live,
  Frozen,
  Kind,
  Path extends string,
  Outer extends List,
  Key = KeysOf<Live | Frozen>
> = Key extends string
  ? Key extends KeysOf<Live>
    ? Key extends KeysOf<Frozen>
      ? NamesKind<Live, Key, Kind> | NamesKind<Frozen, Key, Kind> extends true
        ? never
        : Compare<FieldOf<Live, Key>, FieldOf<Frozen, Key>, `${Path}.${Key}`, Outer>
      : Undeclared<`${Path}.${Key}`>
    : Lost<`${Path}.${Key}`>
  : never

type NameKind<Path extends string, Kind extends string> = Kind extends "" ? Path : `${Path}(${Kind})`

type CompareKinds<
  Live,
  Frozen,
  Path extends string,
  Outer extends List,
  Kind = KindOf<Live> | KindOf<Frozen>
> = Kind extends string
  ? Kind extends KindOf<Live>
    ? Kind extends KindOf<Frozen>
      ? CompareFields<MembersOfKind<Live, Kind>, MembersOfKind<Frozen, Kind>, Kind, NameKind<Path, Kind>, Outer>
      : Undeclared<NameKind<Path, Kind>>
    : Lost<NameKind<Path, Kind>>
  : never

type CompareItems<Live, Frozen, Path extends string, Outer extends List> = [Items<Live | Frozen>] extends [never]
  ? never
  : Compare<Exclude<Items<Live>, undefined>, Items<Frozen>, `${Path}[]`, Outer>

/** `Outer` lists the frozen types that enclose this one. */
type Compare<Live, Frozen, Path extends string, Outer extends List> = unknown extends Frozen
  ? never
  : IsAmong<Frozen, Outer> extends true
    ? never
    : | CompareValues<Extract<Live, Primitive>, Extract<Frozen, Primitive>, Path>
      | CompareItems<Live, Frozen, Path, [...Outer, Frozen]>
      | CompareKinds<Records<Live>, Records<Frozen>, Path, [...Outer, Frozen]>

/** One sentence for each difference between a live type and its frozen type, or `never`. `Name` begins each path. */
export type Differences<Name extends string, Live, Frozen> = Compare<Live, Frozen, Name, []>

/** Fails to compile if there are {@link Differences}, and the compiler's error quotes them. */
export type Unchanged<Found extends never> = Found
