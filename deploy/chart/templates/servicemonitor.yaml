{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "zooscope.name" . }}
  labels: {{ merge (include "zooscope.labels" . | fromYaml) .Values.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels: {{- include "zooscope.labels" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      authorization:
        credentials:
          name: {{ required "serviceMonitor needs existingSecret, with the token for /metrics." .Values.existingSecret | quote }}
          key: {{ quote .Values.serviceMonitor.tokenKey }}
      # The alerting rules select the job by its name, and need a different one for each installation.
      relabelings:
        - {action: replace, targetLabel: job, replacement: "zooscope/{{ .Release.Namespace }}/{{ .Release.Name }}"}
{{- end }}
