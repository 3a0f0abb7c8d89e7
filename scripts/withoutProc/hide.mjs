// Makes /proc look missing to this process of Node. Other programs, such as `ps`, still see it.
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"

const redirect = (path) => (typeof path === "string" && /^\/proc(\/|$)/.test(path) ? "/no/such/folder" : path)

for (const name of ["existsSync", "lstatSync", "openSync", "readdirSync", "readFileSync", "readlinkSync", "statSync"]) {
  const original = fs[name]
  fs[name] = (path, ...rest) => original(redirect(path), ...rest)
}
syncBuiltinESMExports()
