/**
 * The routes of `toolscope serve` with their fields, read from its OpenAPI document. One fact per line.
 */

interface JsonSchema {
  readonly $ref?: string
  readonly type?: string
  readonly enum?: ReadonlyArray<unknown>
  readonly anyOf?: ReadonlyArray<JsonSchema>
  readonly items?: JsonSchema
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly required?: ReadonlyArray<string>
}

interface Body {
  readonly content?: Readonly<Record<string, { readonly schema?: JsonSchema }>>
}

interface Operation {
  readonly parameters?: ReadonlyArray<{ readonly name: string; readonly in: string; readonly required?: boolean }>
  readonly requestBody?: Body
  readonly responses: Readonly<Record<string, Body>>
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> }
}

/** A fact that begins so is an obligation of clients: adding one is the break. */
export const required = "requires "

export const routeFacts = ({ components, paths }: OpenApi): ReadonlyArray<string> => {
  const factsOf = (
    schema: JsonSchema,
    at: string,
    isRequest: boolean,
    refs: ReadonlyArray<string>
  ): ReadonlyArray<string> => {
    const { $ref, anyOf = [], items, properties = {}, type } = schema
    if ($ref !== undefined)
      return refs.includes($ref)
        ? []
        : factsOf(components.schemas[$ref.split("/").at(-1)!]!, at, isRequest, [...refs, $ref])
    const mustHave = (schema.required ?? []).map((name) =>
      isRequest ? `${required}${at}.${name}` : `${at}.${name} always`
    )
    return [
      ...(schema.enum?.map((value) => JSON.stringify(value)) ?? (type === undefined ? [] : [type])).map(
        (is) => `${at} ${is}`
      ),
      ...anyOf.flatMap((each) => factsOf(each, at, isRequest, refs)),
      ...(items === undefined ? [] : factsOf(items, `${at}[]`, isRequest, refs)),
      ...Object.entries(properties).flatMap(([name, each]) => [
        `${at}.${name}`,
        ...factsOf(each, `${at}.${name}`, isRequest, refs)
      ]),
      ...mustHave
    ]
  }
  const bodyFacts = (at: string, { content = {} }: Body, isRequest: boolean) =>
    Object.entries(content).flatMap(([media, { schema = {} }]) => [
      `${at} ${media}`,
      ...factsOf(schema, `${at} body`, isRequest, [])
    ])

  return Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).flatMap(([method, { parameters = [], requestBody = {}, responses }]) => {
      const route = `${method.toUpperCase()} ${path}`
      return [
        route,
        ...parameters.flatMap((each) =>
          ["", ...(each.required === true ? [required] : [])].map(
            (prefix) => `${prefix}${route} ${each.in} ${each.name}`
          )
        ),
        ...bodyFacts(`${route} request`, requestBody, true),
        ...Object.entries(responses).flatMap(([status, body]) => [
          `${route} ${status}`,
          ...bodyFacts(`${route} ${status}`, body, false)
        ])
      ]
    })
  )
}
