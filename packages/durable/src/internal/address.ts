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
  const fillIfMissing = (parameter: string, valueInUrl: string, valueInEnv: string | undefined): void => {
    if (valueInUrl === "" && !url.searchParams.get(parameter) && valueInEnv) url.searchParams.set(parameter, valueInEnv)
  }
  fillIfMissing("user", url.username, env.PGUSER)
  fillIfMissing("password", url.password, env.PGPASSWORD)
  // If the URL names a host, ignore `PGHOST`, `PGPORT` and `PGDATABASE`. They may be meant for another database, and
  // would then lead an existing deployment to an empty log.
  const namesHost = url.hostname !== "" && !userWithoutHost.test(address)
  if (namesHost) return url
  fillIfMissing("host", "", env.PGHOST)
  fillIfMissing("port", url.port, env.PGPORT)
  fillIfMissing("dbname", url.pathname.slice(1), env.PGDATABASE)
  return url
}
