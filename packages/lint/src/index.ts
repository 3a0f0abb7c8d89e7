/**
 * The rules of the audit as a plugin for ESLint.
 *
 * @category Observe and test
 * @since 0.1.0
 */
import { plugin } from "./internal/plugin.ts"

export * as Audit from "./Audit.ts"

export default plugin
