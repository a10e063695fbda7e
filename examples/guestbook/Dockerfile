FROM docker.io/library/node:24-slim
USER 1000
CMD ["node", "/app/server.mjs"]
COPY server.mjs /app/
