/**
 * Draws what a journal says: as SVG, as an HTML page, or for Perfetto.
 *
 * @category Observe and test
 * @since 0.1.0
 */
export * as Chrome from "./Chrome.ts"
export * as Format from "./Format.ts"
export * as Html from "./Html.ts"
export * as Outline from "./Outline.ts"
export * as Svg from "./Svg.ts"
export * as Trace from "./Trace.ts"
