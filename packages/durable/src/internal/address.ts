/**
 * Completes the URL of a database from the environment variables that `pg` and `psql` read.
 */
type Environment = Readonly<Record<string, string | undefined>>

/** `pg` accepts `postgres://user@/database`, the usual form for a socket. The URL standard requires a host there. */
const userWithoutHost = /^([^/]*\/\/[^/?#]*@)(?=[/?]|$)/

/** Returns `undefined` if the address is not a URL. */
export const completeUrl = (address: string, env: Environment): URL | undefined => {
  const url = URL.parse(address.replace(userWithoutHost, "$1localhost"))
  if (url === null) return undefined
  const fill = (parameter: string, written: string, value: string | undefined): void => {
    if (written === "" && !url.searchParams.get(parameter) && value) url.searchParams.set(parameter, value)
  }
  fill("user", url.username, env.PGUSER)
  fill("password", url.password, env.PGPASSWORD)
  // a variable that is meant for another database must not lead an existing deployment to an empty log
  const namesHost = url.hostname !== "" && !userWithoutHost.test(address)
  if (namesHost) return url
  fill("host", "", env.PGHOST)
  fill("port", url.port, env.PGPORT)
  fill("dbname", url.pathname.slice(1), env.PGDATABASE)
  return url
}
