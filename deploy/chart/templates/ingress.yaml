{{- if .Values.ingress.enabled }}
{{- $url := urlParse .Values.url -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "zooscope.name" . }}
  labels: {{- include "zooscope.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.ingress.annotations }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - {hosts: [{{ quote $url.hostname }}], secretName: {{ quote . }}}
  {{- end }}
  rules:
    - host: {{ quote $url.hostname }}
      http:
        paths:
          - path: {{ trimSuffix "/" $url.path | default "/" | quote }}
            pathType: Prefix
            backend:
              service:
                name: {{ include "zooscope.name" . }}
                port: {name: http}
{{- end }}
