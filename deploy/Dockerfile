# The container images. Build them from the top folder of the repository:
#
#   docker build --file deploy/Dockerfile --build-arg REVISION="$(git rev-parse HEAD)" --tag postrider .
#   docker build --file deploy/Dockerfile --target dev --tag postrider:dev .
#
# docs/hosting.md explains how to run them. Dockerfile.dockerignore lists the files that the build uses.

# The base images. All three must have the same Debian release, because the program uses its C library.
ARG RUST=1.100
ARG BUILD_BASE=docker.io/library/rust:${RUST}-slim-trixie
ARG DEV_BASE=docker.io/library/debian:trixie-slim
ARG PRODUCTION_BASE=gcr.io/distroless/cc-debian13:nonroot

# The workspace with empty sources.
FROM ${BUILD_BASE} AS manifests
WORKDIR /build
COPY . .
RUN find . -type f ! -name 'Cargo.*' ! -name build.rs ! -name lib.rs ! -name main.rs -delete \
    && find . -type d -empty -delete \
    && for file in $(find . -name '*.rs'); do echo 'pub fn main() {}' > "$file"; done


FROM ${BUILD_BASE} AS build
WORKDIR /build

# SQL statements are checked against the data in .sqlx, so the build needs no database.
ENV SQLX_OFFLINE=true

# Builds the dependencies. This layer is built again only if a Cargo.toml or Cargo.lock changes.
COPY --from=manifests /build ./
RUN cargo build --release --locked --bin postrider

COPY deploy/packages/notices deploy/packages/
RUN deploy/packages/notices LICENSE-THIRD-PARTY

# Cargo compares modification times, and the sources can be older than the empty program.
COPY . .
# The commit that `postrider --version` and the console name.
ARG REVISION
RUN touch build.rs src/*.rs src/*/*.rs \
    && BUILD_COMMIT="$REVISION" cargo build --release --locked --bin postrider

# The default settings file: the port for metrics and probes, which the health check uses.
RUN printf '[web]\nlisten = "0.0.0.0:9464"\n' > postrider.toml


# The image for trials and application tests: `postrider dev` with PostgreSQL. It needs no key and delivers no email.
FROM ${DEV_BASE} AS dev

# `postrider dev` creates its own cluster, so the package need not create one. With libnss-wrapper, it does so under
# any user ID.
RUN mkdir -p /etc/postgresql-common/createcluster.d \
    && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/postrider.conf \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        ca-certificates libnss-wrapper postgresql \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 65532 postrider \
    && useradd --uid 65532 --gid 65532 --create-home postrider

ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Postrider for development" \
      org.opencontainers.image.description="Postrider with a temporary database, two test providers and an inbox" \
      org.opencontainers.image.licenses="MIT OR Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

COPY --from=build /build/target/release/postrider /usr/local/bin/postrider
COPY --from=build /build/deploy/gateway/*.jq /usr/share/postrider/mappings/
COPY --from=build /build/LICENSE-* /usr/share/doc/postrider/

WORKDIR /home/postrider
USER 65532:65532

# gRPC and HTTP, SMTP, the inbox, and the console with metrics and probes.
EXPOSE 50051 2525 8025 9464

HEALTHCHECK --interval=2s --timeout=5s --start-period=60s \
    CMD ["env", "POSTRIDER_WEB__LISTEN=127.0.0.1:9464", "postrider", "ready"]

ENTRYPOINT ["postrider"]
CMD ["dev", "--listen", "0.0.0.0:50051", "--submission", "0.0.0.0:2525", \
     "--inbox", "0.0.0.0:8025", "--web", "0.0.0.0:9464"]


# The image for production: the program, the C library and certificates, without a shell. It is the last stage, so a
# build without --target makes it.
FROM ${PRODUCTION_BASE} AS production

ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Postrider" \
      org.opencontainers.image.description="Transactional email over gRPC: a Postgres outbox and a chain of providers" \
      org.opencontainers.image.licenses="MIT OR Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

COPY --from=build /build/target/release/postrider /usr/local/bin/postrider
COPY --from=build /build/deploy/gateway/*.jq /usr/share/postrider/mappings/
COPY --from=build /build/LICENSE-* /usr/share/doc/postrider/

# Postrider reads postrider.toml from this folder. You can also set everything with environment variables. If you mount
# a file of your own, it must set `web.listen` to the same port, because the health check uses it.
WORKDIR /etc/postrider
COPY --from=build /build/postrider.toml ./

# A number, so that Kubernetes can check that it is not root.
USER 65532:65532

# gRPC and HTTP, SMTP, events from providers, and the console with metrics and probes. SMTP and events are off until
# `submission.listen` and `events.listen` are set.
EXPOSE 50051 2525 8080 9464

# Kubernetes ignores this and uses its own probes.
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s CMD ["postrider", "ready"]

ENTRYPOINT ["postrider"]
CMD ["serve"]
