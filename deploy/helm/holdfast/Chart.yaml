apiVersion: v2
name: holdfast
description: A Holdfast cluster, a replicated store and task queue for AI agents
type: application
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.27.0-0"
