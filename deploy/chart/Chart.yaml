apiVersion: v2
name: zooscope
description: A live web dashboard for Apache ZooKeeper
type: application
version: 1.0.0-rc.4
appVersion: 1.0.0rc4
