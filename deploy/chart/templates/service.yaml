apiVersion: v1
kind: Service
metadata:
  name: {{ include "zooscope.name" . }}
  labels: {{- include "zooscope.labels" . | nindent 4 }}
spec:
  selector: {{- include "zooscope.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8000, targetPort: http}
