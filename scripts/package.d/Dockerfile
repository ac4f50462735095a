# jamd and jam in one image. From the top of the tree:
#   docker build -f scripts/package.d/Dockerfile -t jam .
FROM docker.io/library/rust:1-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends libasound2-dev libopus-dev
WORKDIR /src
COPY . .
ARG JAM_COMMIT
RUN cargo build --locked --release -p jam-cluster -p jam-client --bins && strip target/release/jamd target/release/jam

FROM docker.io/library/debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl libasound2 libopus0 \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --system --uid 7701 --home-dir /var/lib/jam jam \
    && install -d -o jam -m 700 /var/lib/jam
COPY --from=build /src/target/release/jamd /src/target/release/jam /usr/bin/
USER jam
VOLUME /var/lib/jam
ENV JAM_DATA=/var/lib/jam
EXPOSE 7701
# Liveness only: a restart would not bring a quorum back. The certificate is not for this address, hence --insecure.
HEALTHCHECK --interval=30s --timeout=10s CMD at="${JAM_LISTEN:-127.0.0.1:7701}/livez"; \
    curl -fsg --noproxy '*' "http://$at" || curl -fsg --noproxy '*' --insecure "https://$at" || exit 1
ENTRYPOINT ["jamd"]
