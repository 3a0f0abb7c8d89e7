/**
 * Findings in the format that GitHub and other services show beside the code.
 */
import { isAbsolute } from "node:path"
import { pathToFileURL } from "node:url"
import type { Result } from "./result.ts"
import { pageOf, shipped } from "./rule.ts"
import { rules } from "./rules/all.ts"

/** Escapes each segment, because `#`, `?` and `:` mean something in a URI. UTF-8 replaces lone surrogates, which have no escape. */
const uriOf = (file: string): string =>
  isAbsolute(file)
    ? pathToFileURL(file).href
    : Buffer.from(file).toString().split("/").map(encodeURIComponent).join("/")

/**
 * Renders findings as SARIF 2.1.0.
 *
 * @category Audit
 * @since 0.1.0
 */
export const sarif = ({ findings, summary }: Result): object => ({
  $schema: "https://json.schemastore.org/sarif-2.1.0.json",
  version: "2.1.0",
  runs: [
    {
      tool: {
        driver: {
          name: "toolscope audit",
          informationUri: shipped("README.md"),
          rules: rules.map(({ about, name, severity }) => ({
            id: name,
            shortDescription: { text: about },
            helpUri: pageOf(name),
            defaultConfiguration: { level: severity }
          }))
        }
      },
      columnKind: "utf16CodeUnits",
      invocations: [
        {
          executionSuccessful: true,
          toolExecutionNotifications: summary.unread.map(({ file, reason }) => ({
            level: "warning",
            message: { text: reason },
            locations: [{ physicalLocation: { artifactLocation: { uri: uriOf(file) } } }]
          }))
        }
      ],
      results: findings.map(({ column, file, line, message, rule, severity }) => ({
        ruleId: rule,
        level: severity,
        message: { text: message },
        locations: [
          {
            physicalLocation: {
              artifactLocation: { uri: uriOf(file) },
              region: { startLine: line, startColumn: column }
            }
          }
        ]
      }))
    }
  ]
})
