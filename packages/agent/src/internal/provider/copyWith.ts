/** Copies a message or a part of one, with other fields. Both are plain objects. */
export const copyWith = <A extends object>(original: A, fields: Partial<A>): A => ({ ...original, ...fields })
