{{- if .Values.backup.enabled }}
{{- $backup := dict "root" . "name" "backup" "env" .Values.backup.env }}
{{- $name := printf "%s-backup" (include "zooscope.name" .) -}}
{{ include "zooscope.claim" (list . $name .Values.backup.persistence) }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "zooscope.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A run fails during a leader election.
      backoffLimit: 3
      # Status 1 means that an earlier backup is better. A retry would only rotate the others.
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {containerName: backup, operator: In, values: [1]}}
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            {{- include "zooscope.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "zooscope.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              args:
                - backup
                - {{ required "Set backup.zookeeper to the connect string of the ensemble." .Values.backup.zookeeper | printf "--zookeeper=%s" | quote }}
                - --learner={{ .Values.backup.learner }}
                - --keep={{ .Values.backup.keep }}
                - --output=/data/backups
              {{- include "zooscope.container" . | nindent 14 }}
                {{- include "zooscope.secretMount" $backup | nindent 16 }}
              env: {{ toJson .Values.backup.env }}
              resources: {{ toJson .Values.backup.resources }}
          volumes:
            - {name: data, persistentVolumeClaim: {claimName: {{ .Values.backup.persistence.existingClaim | default $name | quote }}}}
            {{- include "zooscope.secretVolume" $backup | nindent 12 }}
{{- end }}
