# Three nodes on one machine, with TLS and a password: `docker compose -f docker/compose.yml up --build` from the root of the
# repository. README.md says how clients connect, and what to change for a real network.
name: starling

x-image: &image
  image: starling
  build:
    context: ..
    dockerfile: docker/Dockerfile

x-node: &node
  <<: *image
  restart: unless-stopped
  stop_grace_period: 15s
  depends_on:
    setup: {condition: service_completed_successfully}
  environment: &login  # for the health check, and for kvctl in the container
    KVCTL_TLS_CA: /certs/client/ca.crt
    KVCTL_TLS_CERT: /certs/client/tls.crt
    KVCTL_TLS_KEY: /certs/client/tls.key
    KVCTL_USER: default
    KVCTL_PASSWORD_FILE: /certs/client/password

services:
  # Makes a CA and a password at the first start, and renews the certificates at each. The volume is in the place of the
  # data, because that directory belongs to the user of the image.
  setup:
    <<: *image
    entrypoint: [kvctl, cert, setup, --dir, /var/lib/starling, a, b, c]
    healthcheck: {disable: true}
    volumes: ["certs:/var/lib/starling"]
  a:
    <<: *node
    command: >-
      --name a --advertise a:7002 --default-password-file /certs/client/password --join a:7002,b:7002,c:7002
      --tls-cert /certs/a/tls.crt --tls-key /certs/a/tls.key --tls-ca /certs/a/ca.crt
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:6380:6380", "127.0.0.1:7080:7080"]
    volumes: ["a:/var/lib/starling", "certs:/certs:ro"]
  b:
    <<: *node
    command: >-
      --name b --advertise b:7002 --default-password-file /certs/client/password --join a:7002,b:7002,c:7002
      --tls-cert /certs/b/tls.crt --tls-key /certs/b/tls.key --tls-ca /certs/b/ca.crt
    ports: ["127.0.0.1:7011:7001", "127.0.0.1:6390:6380", "127.0.0.1:7090:7080"]
    volumes: ["b:/var/lib/starling", "certs:/certs:ro"]
  c:
    <<: *node
    command: >-
      --name c --advertise c:7002 --default-password-file /certs/client/password --join a:7002,b:7002,c:7002
      --tls-cert /certs/c/tls.crt --tls-key /certs/c/tls.key --tls-ca /certs/c/ca.crt
    ports: ["127.0.0.1:7021:7001", "127.0.0.1:6400:6380", "127.0.0.1:7100:7080"]
    volumes: ["c:/var/lib/starling", "certs:/certs:ro"]
  # Runs only with `--profile strong`. Adds a rule for strong keys, unless the cluster has it. Copy the service for each further rule.
  strong-keys:
    <<: *image
    profiles: [strong]
    depends_on: [a, b, c]
    entrypoint: [kvctl, -n, "a:7001,b:7001,c:7001", strong, add, --voters, "a,b,c", --wait]
    command: [--prefix, "bull:"]
    environment: *login
    healthcheck: {disable: true}
    volumes: ["certs:/certs:ro"]

volumes:
  a:
  b:
  c:
  certs:
