# The command with your own tools
FROM node:26-slim
# An init as the first process reaps the orphans of commands and servers, which Node would leave as zombies
RUN apt-get update && apt-get install -y --no-install-recommends tini && rm -rf /var/lib/apt/lists/*
WORKDIR /app
# Fill this folder from a clone: npm run tarballs -- THIS_FOLDER/tarballs
COPY tarballs tarballs
RUN npm install ./tarballs/*.tgz @effect/sql-pg@~4.2.3
COPY tools.ts ./
USER node
ENTRYPOINT ["tini", "--", "node_modules/.bin/toolscope"]
