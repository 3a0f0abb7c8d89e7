// Runs before each file that may share its worker with others.
import { forgetWarnings } from "../../packages/core/src/internal/data/mistakes.ts"
import { forgetProcessState } from "../../packages/core/src/internal/run/harness.ts"

forgetWarnings()
forgetProcessState()
