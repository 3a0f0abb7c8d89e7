/**
 * The version of Toolscope, which all its packages share.
 *
 * @since 0.2.0
 */
export const version: string = "0.15.0"
