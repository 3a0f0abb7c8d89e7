/** Imports from this folder's packages. */
export const load = (specifier) => import(specifier)
