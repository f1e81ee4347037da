{{- $webEnv := .Values.web.env }}
{{- if .Values.serviceMonitor.enabled }}
{{- $tokenFile := printf "/etc/zooscope/secrets/%s" .Values.serviceMonitor.tokenKey }}
{{- $webEnv = prepend $webEnv (dict "name" "ZOOSCOPE_METRICS_TOKEN_FILE" "value" $tokenFile) }}
{{- end }}
{{- $web := dict "root" . "name" "web" "env" $webEnv }}
{{- $bridges := dict }}
{{- range $cluster, $settings := .Values.clusters }}
{{- $_ := set $bridges $cluster (dict "root" $ "name" (printf "bridge-%s" $cluster) "env" $.Values.bridge.env "cluster" $settings) }}
{{- end }}
{{- $name := include "zooscope.name" . -}}
{{ include "zooscope.claim" (list . $name .Values.persistence) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "zooscope.labels" . | nindent 4 }}
data:
  zooscope.json: | {{- dict "clusters" .Values.clusters | toPrettyJson | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "zooscope.labels" . | nindent 4 }}
spec:
  # The stores on the volume support one pod at a time, and the old version must stop before they are migrated.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "zooscope.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "zooscope.selector" . | nindent 8 }}
      annotations:
        # Zooscope reads its configuration only at startup, so a change must replace the pod.
        checksum/config: {{ toJson .Values.clusters | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: web
    spec:
      {{- include "zooscope.pod" . | nindent 6 }}
      # A bridge waits up to 30 s for the last changes to be stored.
      terminationGracePeriodSeconds: 60
      containers:
        - name: web
          # An init container would also hold up the bridges, and their notifications, while the database is down.
          # Each bridge migrates its own history. web checks the schema version itself, and starts while PostgreSQL is
          # down, so that /metrics survives a restart during an outage.
          command: [sh, -c, "zooscope migrate --database-only; exec zooscope web --port 8000"]
          {{- include "zooscope.dashboardContainer" $web | nindent 10 }}
          resources: {{ toJson .Values.web.resources }}
          ports:
            - {name: http, containerPort: 8000}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            timeoutSeconds: 5
        {{- range $cluster, $bridge := $bridges }}
        - name: {{ $bridge.name }}
          args: [bridge, --cluster, {{ quote $cluster }}]
          {{- include "zooscope.dashboardContainer" $bridge | nindent 10 }}
          resources: {{ toJson $.Values.bridge.resources }}
          # All containers are stopped at once, but web needs the bridges for up to 5 s to cancel its jobs.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
        {{- end }}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: {{ .Values.persistence.existingClaim | default $name | quote }}}}
        - {name: config, configMap: {name: {{ $name }}}}
        {{- include "zooscope.secretVolume" $web | nindent 8 }}
        {{- range $bridges }}
        {{- include "zooscope.secretVolume" . | nindent 8 }}
        {{- end }}
