module go.opentelemetry.io/contrib/exporters/autoexport

go 1.27.0

require go.opentelemetry.io/otel/sdk v1.46.0
