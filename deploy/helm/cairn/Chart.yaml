apiVersion: v2
name: cairn
description: A replicated key-value store with etcd's API, whose members manage their own membership
type: application
version: 0.9.0
appVersion: 0.9.0
