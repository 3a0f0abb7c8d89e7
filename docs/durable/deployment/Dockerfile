# The command with your own tools
FROM node:24-slim
WORKDIR /app
RUN npm install toolscope @toolscope/core @effect/platform-node @effect/sql-pg effect
COPY tools.ts ./
USER node
ENTRYPOINT ["node_modules/.bin/toolscope"]
