package calls

import (
	"reflect"

	"google.golang.org/protobuf/reflect/protoreflect"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pools"
	"slipway/api/rackfile"
)

// DocumentIn returns the type of the JSON in a field of a message; nil if the field has none.
func DocumentIn(f protoreflect.FieldDescriptor) reflect.Type {
	return documents[string(f.ContainingMessage().Name())+"."+string(f.Name())]
}

var documents = map[string]reflect.Type{
	"KeepReleaseRequest.release":               reflect.TypeFor[api.KeptRelease](),
	"ApplyRackRequest.file":                    reflect.TypeFor[rackfile.File](),
	"PutTeamRequest.team":                      reflect.TypeFor[api.Team](),
	"MetricsRequest.query":                     reflect.TypeFor[api.MetricsQuery](),
	"GitHostRequest.host":                      reflect.TypeFor[api.GitHost](),
	"ConnectGitRequest.settings":               reflect.TypeFor[api.GitSettings](),
	"SetPreviewsRequest.settings":              reflect.TypeFor[api.PreviewSettings](),
	"PointRequest.moment":                      reflect.TypeFor[api.When](),
	"PutAWSRequest.account":                    reflect.TypeFor[managed.Account](),
	"RunJobRequest.job":                        reflect.TypeFor[api.JobRequest](),
	"QueueRequest.queue":                       reflect.TypeFor[api.Queue](),
	"CreateBuildRequest.options":               reflect.TypeFor[api.BuildOptions](),
	"CreateBuildRequest.project":               reflect.TypeFor[api.Project](),
	"CreateBuildRequest.held":                  reflect.TypeFor[api.Held](),
	"WhatIfRequest.held":                       reflect.TypeFor[api.Held](),
	"ChangeManifestRequest.changes":            reflect.TypeFor[api.ManifestChange](),
	"SetPipelineRequest.pipeline":              reflect.TypeFor[api.Pipeline](),
	"ProposeRequest.change":                    reflect.TypeFor[api.ProposedChange](),
	"NewNodes.node":                            reflect.TypeFor[api.Node](),
	"PutCertificateAuthorityRequest.authority": reflect.TypeFor[api.CertificateAuthority](),
	"PutDrainRequest.target":                   reflect.TypeFor[api.DrainTarget](),
	"PutChannelRequest.target":                 reflect.TypeFor[api.ChannelTarget](),
	"CreateTokenRequest.also":                  reflect.TypeFor[api.Access](),
	"CreateTokenReply.token":                   reflect.TypeFor[api.Token](),
	"PutLoginProviderRequest.provider":         reflect.TypeFor[api.LoginProvider](),
	"PutLoginRuleRequest.rule":                 reflect.TypeFor[api.LoginRule](),
	"LoginReply.token":                         reflect.TypeFor[api.Token](),
	"PutPoolRequest.pool":                      reflect.TypeFor[pools.Settings](),
	"Frame.lines":                              reflect.TypeFor[[]api.LogLine](),
	"Open.query":                               reflect.TypeFor[api.LogQuery](),
	"Frame.answer":                             reflect.TypeFor[api.LogsKept](),
}
