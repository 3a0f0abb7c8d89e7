# The command with your own tools
FROM node:24-slim
WORKDIR /app
# Fill this folder from a clone: npm run tarballs -- THIS_FOLDER/tarballs
COPY tarballs tarballs
RUN npm install ./tarballs/*.tgz @effect/sql-pg@~4.2.1
COPY tools.ts ./
USER node
ENTRYPOINT ["node_modules/.bin/toolscope"]
