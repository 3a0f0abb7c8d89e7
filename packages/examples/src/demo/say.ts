/** Prints one line of a story: who acts, and what they do. */
export const say = (who: string, text: string): void => console.log(`  ${who.padEnd(9)}  ${text}`)
