// A user's bundler drops a module that nothing uses, because our manifests declare no side effects. Inside a chunk it drops
// only what it can prove harmless, and `Schema.Struct(…)` is not. This plugin makes the promise for each declaration.
//
// So a top-level `const` or class must not exist for its side effect.
import MagicString from "magic-string"
import { parseSync } from "rolldown/utils"

const harmless = new Set(["ArrowFunctionExpression", "FunctionExpression", "Identifier", "Literal"])

/** A top-level `await` cannot move into a function. */
const awaits = (node) => {
  if (typeof node !== "object" || node === null || node.async === true) return false
  return node.type === "AwaitExpression" || Object.values(node).some(awaits)
}

export const pureDeclarations = {
  name: "pure-declarations",
  renderChunk(code, { fileName, moduleIds }) {
    if (moduleIds.length < 2) return null
    const text = new MagicString(code)
    const declarations = parseSync(fileName, code).program.body.flatMap((statement) => statement.declarations ?? [])
    for (const { id, init } of declarations) {
      if (init === null || harmless.has(init.type) || awaits(init)) continue
      // A class is named after the key. The variable may be `Suspended$1`, and errors print the name of their class.
      const name = id.name?.replace(/\$\d+$/, "")
      const [before, after] = init.type === "ClassExpression" ? [`{ ${name}: `, ` }.${name}`] : ["", ""]
      text.appendRight(init.start, `/* @__PURE__ */ (() => (${before}`).appendLeft(init.end, `${after}))()`)
    }
    return { code: text.toString(), map: text.generateMap({ hires: "boundary" }) }
  }
}
