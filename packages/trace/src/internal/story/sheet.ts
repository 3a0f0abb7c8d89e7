/**
 * The style of a story. Every status has words, so nothing depends on colour.
 */
import { palette } from "../style.ts"

export const storySheet = `${palette}
*{box-sizing:border-box}
body{margin:0;font:14px/1.5 system-ui,-apple-system,"Segoe UI","Noto Sans","DejaVu Sans",sans-serif;color:var(--fg);background:var(--bg)}
.page{max-width:980px;margin:0 auto;padding:16px}
h1{font-size:20px;margin:0;overflow-wrap:anywhere}h2{font-size:14px;margin:20px 0 6px}
a{color:var(--mark)}:focus-visible{outline:2px solid var(--mark);outline-offset:-1px}
code{font:13px ui-monospace,"DejaVu Sans Mono",monospace;overflow-wrap:anywhere}
.text{white-space:pre-wrap;overflow-wrap:anywhere}.text,b,dt,.note{unicode-bidi:isolate}
.meta{color:var(--muted);font-size:12px;margin:2px 0;overflow-wrap:anywhere}.meta b{color:var(--fg)}
.ok{color:var(--ok)}.bad{color:var(--bad)}.doubt{color:var(--doubt)}.mark{color:var(--mark)}.stop{color:var(--muted)}
.pill{font-size:12px;font-weight:600;border:1px solid;border-radius:12px;padding:0 8px;white-space:nowrap;vertical-align:middle;background:var(--bg)}
dl{display:grid;grid-template-columns:fit-content(35%) minmax(0,1fr);gap:2px 16px;margin:0}
dt{color:var(--muted);overflow-wrap:anywhere}dd{margin:0;overflow-wrap:anywhere}
.story{list-style:none;margin:12px 0;padding:0;display:grid;grid-template-columns:minmax(0,1fr);gap:10px}
.said{overflow:hidden;padding:2px 12px}.said.user{background:var(--soft);border-left:3px solid var(--mark);border-radius:4px;padding:6px 9px}
.said.runtime{color:var(--muted)}
.turn{border:1px solid var(--line);border-radius:6px;container-type:inline-size}
.chunk:not(:last-of-type){content-visibility:auto;contain-intrinsic-size:auto 3400px}.call+.call,.chunk,.more{border-top:1px solid var(--line)}
summary{cursor:pointer}
.call>summary{display:grid;grid-template-columns:minmax(0,1fr) 16% 64px 156px;gap:0 10px;align-items:center;padding:6px 10px}
.call>summary:hover,.focus>summary{background:var(--soft)}.focus>summary{box-shadow:inset 3px 0 var(--mark)}
.call>summary .pill{justify-self:end}.call svg{width:100%;fill:currentColor}rect:not(.attempt){opacity:.4}
.what{color:var(--muted);white-space:nowrap;overflow:hidden;text-overflow:ellipsis}.what b{color:var(--fg)}
.what::before{content:"▸";display:inline-block;width:16px}[open]>summary>.what::before{content:"▾"}
.took,.note{color:var(--muted);font-size:12px}.took{text-align:right}.note{grid-column:1/-1;padding-left:16px;overflow-wrap:anywhere}
.body{padding:6px 10px 10px 26px}.links{margin:8px 0 0;font-size:12px}.links a{margin-right:10px}.more{display:block;padding:8px 12px}
@container (max-width:520px){.call>summary{grid-template-columns:minmax(0,1fr) auto}.call>summary .pill{grid-area:1/2}
.call>summary svg{grid-area:2/1/3/3;width:calc(100% - 88px);margin-left:16px}.took{grid-area:2/1/3/3}.body{padding-left:10px}}
`
