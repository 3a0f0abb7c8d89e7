/** Import this first. A record must name neither this machine, whose processes a reader would look for, nor its paths. */
import { syncBuiltinESMExports } from "node:module"
import os from "node:os"

os.hostname = () => "elsewhere"
syncBuiltinESMExports()
Error.stackTraceLimit = 0
