/**
 * Writes a trace as one HTML page that needs nothing else: no network, and no script to read it.
 *
 * With scripts, arrow keys choose an event, `+` and `-` zoom, and buttons filter calls by outcome. All text from tools is escaped.
 *
 * @category Draw
 * @since 0.1.0
 */
import { createHash } from "node:crypto"
import { headerOf, lanesOf } from "./internal/header.ts"
import { rowsMeanwhile } from "./internal/meanwhile.ts"
import { filters, pageSheet, section } from "./internal/page.ts"
import { script } from "./internal/script.ts"
import { amount, safe } from "./internal/text.ts"
import type { Trace } from "./internal/types.ts"

const hash = (text: string) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`

/** Only our own style and script have an effect, whatever the words of tools contain. */
const policy = `default-src 'none'; style-src ${hash(pageSheet)}; script-src ${hash(script)}; base-uri 'none'; form-action 'none'`

/**
 * Returns the page. The same trace gives the same text.
 *
 * @category Draw
 * @since 0.1.0
 */
export const render = ({ dropped, fanouts, session }: Trace): string => {
  const [first] = fanouts
  const title =
    fanouts.length === 1
      ? `${first!.run}: ${headerOf(first!).title}`
      : `Session ${session}: ${amount(fanouts.length, "fan-out")}`
  const missing = dropped === 0 ? "" : `<p>${amount(dropped, "event")} missing: an observer was too slow.</p>\n`
  const sections = fanouts.map((fanout, i) =>
    section(fanout, i, fanouts.length, first!.startedAt, rowsMeanwhile(fanouts, i))
  )
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width">
<title>${safe(title)}</title>
<style>${pageSheet}</style>
</head>
<body>
<main>
<h1>${safe(fanouts.length === 1 ? `Trace of ${first!.run}` : title)}</h1>
${missing}${filters(fanouts.flatMap(lanesOf))}
${sections.join("")}</main>
<script>${script}</script>
</body>
</html>
`
}
