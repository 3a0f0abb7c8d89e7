/**
 * Whether JSON holds a text, which must be in lower case. Looks at keys and values, so that the quotes and escapes of
 * JSON neither match nor hide anything.
 */
export const containsText = (json: unknown, text: string): boolean =>
  typeof json === "object" && json !== null
    ? Object.entries(json).some(
        ([key, value]) => (!Array.isArray(json) && containsText(key, text)) || containsText(value, text)
      )
    : String(json).toLowerCase().includes(text)
