export { withoutClient } from "../data/json.ts"
export { withoutUrlSecrets } from "../data/urlSecrets.ts"
export { captureAsyncContext } from "../engine/asyncContext.ts"
export { throwIfLost } from "../engine/returned.ts"
