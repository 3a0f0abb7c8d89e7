/**
 * The page of the console: one document with its style and script inside, so it works at any path and without a network.
 */
import { hashOf, type Markup, markup, storySheet } from "@toolscope/trace/internal/shared/story"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import type { Visit } from "./parts.ts"
import { script } from "./script.ts"

const sheet = `${storySheet}
header{display:flex;align-items:center;gap:16px;height:48px;padding:0 16px;border-bottom:1px solid var(--line);background:var(--soft);white-space:nowrap}
header nav{display:flex;gap:16px}header a{color:var(--muted);text-decoration:none;padding:12px 0}
header a[aria-current=true]{color:var(--fg);font-weight:600;box-shadow:inset 0 -2px var(--mark)}
header .meta{margin-left:auto;overflow:hidden;text-overflow:ellipsis}
input,select,textarea,button{font:inherit;color:inherit;background:var(--bg);border:1px solid var(--stop);border-radius:6px;padding:5px 8px;min-width:0}
button{cursor:pointer;font-weight:600;padding:5px 14px;background:var(--soft)}button:disabled{opacity:.5}
button.main{background:var(--mark);border-color:var(--mark);color:var(--on)}button:focus-visible{outline-offset:2px}
button[data-copy]{padding:0 8px;font-size:12px}kbd{border:1px solid var(--line);border-radius:4px;padding:0 5px}
::placeholder{color:var(--muted)}
.split{display:grid;grid-template-columns:400px minmax(0,1fr);height:calc(100dvh - 48px)}.split>*{overflow-y:auto}
#list{border-right:1px solid var(--line)}.detail{padding:16px 24px}.detail>*{max-width:900px}.back{display:none}
.filters{display:flex;flex-wrap:wrap;gap:6px;padding:12px;font-size:13px}.filters>input,.filters>select{flex:1 1 80px}
.filters [name=text]{flex-basis:100%}.filters label{color:var(--muted)}.page .filters{padding:0 0 12px}.page .filters>*{flex:1 1 auto}.page .filters>input{flex-basis:100px}
.page>.detail{padding:0}.page>.detail>*{max-width:none}.page .filters>textarea{flex:3 1 240px}#identity-search{align-items:start}.once{margin:0 0 8px}.linked{margin:2px 0;overflow-wrap:anywhere}
.rows{list-style:none;margin:0;padding:0}
.row{display:grid;grid-template-columns:minmax(0,1fr);padding:10px 12px;border-top:1px solid var(--line);color:inherit;text-decoration:none}
.row:hover,.row[aria-current=true]{background:var(--soft)}.row[aria-current=true]{box-shadow:inset 3px 0 var(--mark)}
.line{display:flex;justify-content:space-between;align-items:center;gap:8px}
.line b,.brief{white-space:nowrap;overflow:hidden;text-overflow:ellipsis}
.empty{color:var(--muted);text-align:center;padding:32px 12px}.alarm{color:var(--alarm)}
.box{border:1px solid;border-left-width:4px;border-radius:6px;padding:8px 12px;margin:14px 0}.box :is(.text,dl){color:var(--fg)}.box dl{margin:8px 0}
.about{color:var(--muted)}[tabindex="-1"]:focus{outline:0}[aria-invalid=true]{border-color:var(--bad);outline-color:var(--bad);box-shadow:0 0 0 1px var(--bad)}
.open{display:flex;flex-wrap:wrap;gap:4px 16px;margin:8px 0;overflow-wrap:anywhere}
.forms,.detail>.decide{margin-top:16px;padding:12px;border:1px solid var(--line);border-radius:6px;background:var(--soft)}
.forms{display:flex;flex-wrap:wrap;gap:12px 32px;align-items:end}.forms>*{flex:1 1 300px}
.forms>:has(details[open],div){flex-basis:100%}
.decide{display:flex;flex-wrap:wrap;gap:8px;align-items:center}.decide>input{flex:1 1 200px}.decide button:not(.main){background:var(--bg)}
.body>.decide{margin-bottom:8px}#session>.decide{margin:12px 0}#session>details{margin:12px 0}.decide>div,.decide>details[open]{flex-basis:100%}.decide>details:not([open]){order:1;margin-left:8px}
.decide label{display:grid;grid-template-columns:200px minmax(0,1fr);gap:2px 12px;margin:8px 0;align-items:center;overflow-wrap:anywhere}
.decide small{color:var(--muted);display:block}textarea{resize:vertical}
#notice{position:fixed;inset:auto 16px 16px;margin:0 auto;width:fit-content;max-width:720px;padding:10px 16px;border-radius:6px;background:var(--fg);color:var(--bg);overflow-wrap:anywhere;pointer-events:none}
#notice:empty{padding:0}#notice:is(.failed,.unsent){background:var(--bad);color:var(--on)}#notice.unsent{pointer-events:auto;white-space:pre-wrap;max-height:40dvh;overflow-y:auto}
@media (max-width:800px){.split{display:block;height:auto}.split:not(.chosen)>.detail,.chosen>#list{display:none}#list{border:0}
.detail{padding:12px}.back{display:block;padding-bottom:8px}.decide label{grid-template-columns:minmax(0,1fr)}.decide button{padding:10px 14px}
.decide :is(input,select,textarea){font-size:16px}header,header nav{gap:12px}}
`

let built: { readonly html: string; readonly policy: string } | undefined

/** Only this style and this script have an effect, and the script talks only to its own origin. */
export const page = (): NonNullable<typeof built> => {
  if (built !== undefined) return built
  const library = readFileSync(createRequire(import.meta.url).resolve("idiomorph/dist/idiomorph.min.js"), "utf8")
  const code = `${library};\n${script}`
  return (built = {
    policy: `default-src 'none'; script-src ${hashOf(code)}; style-src ${hashOf(sheet)}; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
    html: `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Toolscope</title><style>${sheet}</style></head>
<body><div id="app"><p class="empty">Reading the log…</p></div><p id="notice" role="status"></p><noscript>The console needs JavaScript.</noscript>
<script>${code}</script></body></html>
`
  })
}

const tabs = [
  ["inbox", "#", "Inbox"],
  ["sessions", "#view=sessions", "Sessions"],
  ["identity", "#view=identity", "Allow again"]
] as const

export type Tab = (typeof tabs)[number][0]

export const frameOf = ({ by, readOnly }: Visit, current: Tab, content: Markup): Markup => markup`
  <header>
    <b>Toolscope</b>
    <nav>${tabs.map(([tab, link, words]) => markup`<a href="${link}" aria-current="${String(tab === current)}">${words}</a>`)}</nav>
    <span class="meta">${by}${readOnly && " · read-only"}</span>
  </header>${content}`
