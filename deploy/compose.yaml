# A complete system on this machine: Postrider, its database, two test providers, Prometheus, Grafana and traces.
#
#   docker compose --file deploy/compose.yaml up --build
#   docker compose --file deploy/compose.yaml exec postrider postrider send --from shop@example.com \
#     --to ada@example.org --subject 'Hello' --text 'Sent by Postrider.' --wait
#
#   http://127.0.0.1:8025   inbox of the first provider     http://127.0.0.1:3000    Grafana, with the dashboards
#   http://127.0.0.1:8026   inbox of the second one         http://127.0.0.1:9090    Prometheus, with the alerts
#   127.0.0.1:50051         gRPC, with the key below        http://127.0.0.1:16686   traces
#   http://127.0.0.1:9464/console   the console, with the same key
#
# To see a failover, run `docker compose --file deploy/compose.yaml stop primary`, send another email, then `start
# primary`.
#
# The passwords and the API key are public, so all ports accept only local connections. Needs Docker Compose 2.23.1 or
# later.

name: postrider

x-postrider: &postrider
  image: postrider
  configs:
    - source: postrider
      target: /etc/postrider/postrider.toml
  environment:
    # API key of the `postrider` commands in this container.
    POSTRIDER_API_KEY: postrider-on-this-machine
    OTEL_EXPORTER_OTLP_ENDPOINT: http://collector:4317
    # Prometheus scrapes the metrics.
    OTEL_METRICS_EXPORTER: none
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  postgres:
    image: docker.io/library/postgres:15
    environment:
      POSTGRES_USER: postrider
      POSTGRES_PASSWORD: postrider
    volumes:
      - postgres:/var/lib/postgresql/data
    healthcheck:
      # Over TCP: while PostgreSQL creates the database, it answers only on its Unix socket.
      test: ["CMD", "pg_isready", "--host=127.0.0.1", "--username=postrider"]
      interval: 2s
      retries: 30

  migrate:
    <<: *postrider
    command: [migrate]
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    healthcheck:
      disable: true
    depends_on:
      postgres:
        condition: service_healthy

  postrider:
    <<: *postrider
    # The service `migrate` builds the image.
    pull_policy: never
    ports:
      - "127.0.0.1:50051:50051"
      - "127.0.0.1:9464:9464"
    # `dispatch.drain_limit` twice, and `telemetry.flush_limit`.
    stop_grace_period: 70s
    restart: on-failure
    depends_on:
      migrate:
        condition: service_completed_successfully

  primary: &provider
    image: docker.io/axllent/mailpit:v1.27
    ports:
      - "127.0.0.1:8025:8025"

  backup:
    <<: *provider
    ports:
      - "127.0.0.1:8026:8025"

  collector:
    image: docker.io/otel/opentelemetry-collector:0.149.0
    configs:
      - source: collector
        target: /etc/otelcol/config.yaml

  traces:
    image: docker.io/jaegertracing/jaeger:2.13.0
    ports:
      - "127.0.0.1:16686:16686"

  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    volumes:
      - ./prometheus:/etc/prometheus:ro
    ports:
      - "127.0.0.1:9090:9090"

  grafana:
    image: docker.io/grafana/grafana:12.0.0
    environment:
      # Everybody who can connect is an administrator.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Admin
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/service.json
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/etc/grafana/dashboards:ro
    ports:
      - "127.0.0.1:3000:3000"

configs:
  postrider:
    content: |
      [server]
      listen = "0.0.0.0:50051"
      plain_text = "anywhere"

      [web]
      listen = "0.0.0.0:9464"

      # The hash of "postrider-on-this-machine".
      [clients.local]
      keys = ["sha256:144760185f6beca850f359ba429d667315e7390ceb06d06b39e53bcea8606c55"]
      scopes = ["send", "read", "operate"]

      [database]
      url = "postgres://postrider:postrider@postgres/postrider"

      [providers]
      primary = { kind = "smtp", host = "primary", port = 1025, tls = "none" }
      backup = { kind = "smtp", host = "backup", port = 1025, tls = "none" }

      [chains]
      default = ["primary", "backup"]

  collector:
    content: |
      receivers:
        otlp:
          protocols:
            grpc:
              endpoint: 0.0.0.0:4317
      exporters:
        otlp_grpc:
          endpoint: traces:4317
          tls:
            insecure: true
      service:
        pipelines:
          traces:
            receivers: [otlp]
            exporters: [otlp_grpc]

volumes:
  postgres:
