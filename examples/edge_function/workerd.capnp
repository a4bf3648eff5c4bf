# Runs the worker at port 8080. All its requests go to the --rest port of one node.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  sockets = [(name = "http", address = "127.0.0.1:8080", http = (), service = "worker")],
  services = [
    (name = "starling", external = (address = "127.0.0.1:8079", http = ())),
    (name = "worker", worker = (
      compatibilityDate = "2025-01-01",
      modules = [
        (name = "worker.mjs", esModule = embed "dist/worker.mjs"),
        (name = "rule30.wasm", wasm = embed "dist/rule30.wasm"),
      ],
      bindings = [
        (name = "STARLING_URL", text = "http://starling"),
        (name = "STARLING_TOKEN", fromEnvironment = "STARLING_TOKEN"),
      ],
      globalOutbound = "starling",
    )),
  ],
);
