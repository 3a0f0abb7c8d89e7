/**
 * Schemas, described by their structure alone, so that these types need no schema library.
 */

/**
 * A schema of any library that supports [Standard Schema](https://standardschema.dev), such as zod, valibot or arktype.
 *
 * @since 0.1.0
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => StandardResult<Output> | Promise<StandardResult<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

/**
 * The result of a check: the value, or what is wrong with it.
 *
 * @since 0.1.0
 */
export type StandardResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: ReadonlyArray<StandardIssue> }

/**
 * One thing that is wrong with a value, and its place.
 *
 * @since 0.1.0
 */
export interface StandardIssue {
  readonly message: string
  readonly path?: ReadonlyArray<PropertyKey | { readonly key: PropertyKey }> | undefined
}

/**
 * A JSON Schema as plain data: draft 2020-12, or draft-07 if its `$schema` says so. TypeScript derives no types from it.
 *
 * `tool` throws on keywords that it cannot check, such as `if`, `not` and `contains`, and ignores `format`. A `pattern` can be
 * slow, so do not accept schemas from strangers.
 *
 * @since 0.1.0
 */
export interface JsonSchema {
  readonly $schema?: string
  readonly type?: string | ReadonlyArray<string>
  readonly [keyword: string]: unknown
}

/**
 * A Standard Schema or a JSON Schema.
 *
 * @since 0.1.0
 */
export type AnySchema = StandardSchema<any, any> | JsonSchema

/**
 * The type that a schema accepts.
 *
 * @since 0.1.0
 */
export type InputOf<S> = S extends { readonly "~standard": { readonly types?: infer T } }
  ? NonNullable<T> extends { readonly input: infer I }
    ? I
    : unknown
  : any

/**
 * The type that a schema returns.
 *
 * @since 0.1.0
 */
export type OutputOf<S> = S extends { readonly "~standard": { readonly types?: infer T } }
  ? NonNullable<T> extends { readonly output: infer O }
    ? O
    : unknown
  : any
