# The image of Starling: kvd, kvctl and the shared libraries they load. No shell, no package manager, no root.
#   docker build -f docker/Dockerfile -t starling .
# It needs BuildKit or buildah. docker/README.md says how to run it; docker/test builds and tests it without Docker.
ARG BASE=debian:12-slim
# With micromamba, ./dev installs g++ and CMake, whose Debian packages are too old.
ARG MICROMAMBA=mambaorg/micromamba:2

FROM ${MICROMAMBA} AS micromamba

FROM ${BASE} AS build
ARG JOBS
WORKDIR /src
ENV PATH=/src/build/toolchain/bin:$PATH
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY dev ./
RUN ./dev deps build
COPY . .
# StarlingSources.cmake fails without the source of libraft; the build alone would leave out strong keys.
RUN --mount=type=cache,target=/root/.cache/ccache mkdir -p build && cmake -DSOURCE=raft -DFOLDER=build -P cmake/StarlingSources.cmake \
 && cmake --preset release -DSTARLING_TESTS=OFF -DSTARLING_BENCH=OFF \
 && cmake --build build --parallel "${JOBS:-$(nproc)}" --target kvd kvctl
RUN docker/make_root build /image && mkdir -p /data/starling

FROM scratch
ARG VERSION=0.4.0
LABEL org.opencontainers.image.title="Starling" \
      org.opencontainers.image.description="A node of Starling, a replicated key-value store whose values are CRDTs" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /image/ /
COPY --from=build --chown=10001:10001 /data/ /var/lib/
ENV PATH=/usr/local/bin
USER 10001:10001
VOLUME /var/lib/starling
EXPOSE 6380 7001 7002 7080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 CMD ["kvctl", "health", "--timeout", "4s"]
# These flags match the volume and the ports above. The command of each node has all other flags.
ENTRYPOINT ["kvd", "--data", "/var/lib/starling", "--client", "0.0.0.0:7001", "--peer", "0.0.0.0:7002", "--resp", "0.0.0.0:6380", "--http", "0.0.0.0:7080"]
# Without a command the image runs a single node without TLS, for tests and a first look.
CMD ["--name", "starling", "--advertise", "127.0.0.1:7002", "--insecure"]
