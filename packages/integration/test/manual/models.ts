/**
 * The hosted models that the manual, the docstrings, the errors and the examples may name. Before a release, look each one up on
 * its provider's page. When a provider announces a retirement, replace the name here: `models.test.ts` then lists the lines to change.
 *
 * Last looked up on 4 January 2027.
 */
export const hostedModels: Readonly<Record<string, ReadonlyArray<string>>> = {
  "https://platform.claude.com/docs/en/about-claude/model-deprecations": ["claude-sonnet-5-5", "claude-opus-5-5"],
  "https://ai.google.dev/gemini-api/docs/deprecations": ["gemini-3.5-flash-lite"],
  "https://developers.openai.com/api/docs/deprecations": ["gpt-6-luna"]
}

/** The id of a model that a provider can retire. Open weights, such as `gpt-oss`, never retire. */
export const hostedModelId: RegExp =
  /\b(?:claude-(?:[a-z]+-)?\d|(?:gemini|gpt|grok)-\d|(?:gemini|mistral)-[a-z-]+-latest|o\d-(?:mini|pro))(?:[\w.-]*\w)?/g
