apiVersion: v2
name: zooscope
description: A live web dashboard for Apache ZooKeeper
type: application
version: 1.2.0
appVersion: 1.2.0
