{{- define "kafka.domain" -}}
{{ .Release.Name }}-headless.{{ .Release.Namespace }}.svc.cluster.local
{{- end }}

{{- define "kafka.voters" -}}
{{- range $ordinal := until (int .Values.replicaCount) -}}
{{ if $ordinal }},{{ end }}{{ add $.Values.firstNodeId $ordinal }}@{{ $.Release.Name }}-{{ $ordinal }}.{{ include "kafka.domain" $ }}:9093
{{- end }}
{{- end }}
