# Two runners on one PostgreSQL. TOOLSCOPE_TOKENS and POSTGRES_PASSWORD come from the environment, or from a file .env
services:
  runner:
    build: .
    # each container has its own name, at which the others reach it. This replaces the image's entrypoint, so it repeats the init
    entrypoint:
      ["tini", "--", "sh", "-c", 'exec node_modules/.bin/toolscope "$$@" --runner "$$HOSTNAME:24431"', "toolscope"]
    command: ["serve", "--tools", "tools.ts", "--host", "0.0.0.0"]
    environment:
      TOOLSCOPE_TOKENS: ${TOOLSCOPE_TOKENS:?list the tokens as NAME=SECRET}
      TOOLSCOPE_LOG: postgres://postgres:${POSTGRES_PASSWORD:?choose a password}@database/postgres
    deploy:
      replicas: 2
    depends_on:
      database:
        condition: service_healthy
    healthcheck:
      test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:4321/health/ready').then((r) => process.exit(r.ok ? 0 : 1))"]
      interval: 5s
      start_period: 30s
    # longer than --drain, and 10 seconds
    stop_grace_period: 30s
    restart: unless-stopped
  # one address for clients: follow a session on any runner
  proxy:
    image: caddy:2
    command: ["caddy", "reverse-proxy", "--from", ":4321", "--to", "runner:4321"]
    ports: ["127.0.0.1:4321:4321"]
    depends_on:
      runner:
        condition: service_healthy
  database:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose a password}
    volumes: ["sessions:/var/lib/postgresql/data"]
    healthcheck:
      test: ["CMD", "pg_isready", "-U", "postgres"]
      interval: 5s
volumes:
  sessions:
