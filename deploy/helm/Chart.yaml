apiVersion: v2
name: starling
description: A Redis-compatible, active-active database with shards
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"  # for the sleep of preStop
