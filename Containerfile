# How it is used: docs/guides/installing.md

FROM docker.io/library/python:3.13 AS build
WORKDIR /src
COPY LICENSE NOTICE README.md pyproject.toml ./
COPY kafkaproto kafkaproto
COPY schemas schemas
COPY scripts scripts
COPY server server
COPY tools tools
RUN python -m venv --without-pip /opt/kafkaproto && pip --python /opt/kafkaproto/bin/python install ".[control]"

FROM docker.io/library/python:3.13-slim
COPY --from=build /opt/kafkaproto /opt/kafkaproto
ENV PATH=/opt/kafkaproto/bin:$PATH
USER 65534:65534
EXPOSE 9093
# The check only connects. A Kafka request would need credentials, and could trigger a fault meant for a client.
HEALTHCHECK --interval=5s --start-period=5s \
    CMD ["python", "-c", "import socket; socket.create_connection(('127.0.0.1', 9093)).close()"]
ENTRYPOINT ["mock-controller", "--listen", "0.0.0.0:9093", "--advertise", "127.0.0.1:9093"]
