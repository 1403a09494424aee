package bubble

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"slipway/api"
	"slipway/api/pb"
	manifests "slipway/manifest"
	"slipway/server/calls"
)

// generator makes one request from the types of a call. Most values are plausible for the name of their field, and a few
// are missing or odd.
//
// No request may make the server leave the bubble. So URLs appear only in calls whose connections the bubble makes, and
// stayInside replaces the settings whose defaults are real services.
type generator struct {
	*rand.Rand
	call *calls.Call
	app  api.AppName
	list func(*calls.Call) []string // returns the IDs of the app's objects
}

// plausible has values by "Call.field" or by field, with spaces between them.
var plausible = map[string]string{
	"service": "web web uploads resource-usual", "counts": "web uploads", "resource": "usual", "timer": "tidy",
	"id": "usual web", "RunTimer.id": "tidy", "CreateBackup.id": "usual", "CreateBaseBackup.id": "usual",
	"node": "n1 n2 n3", "remove_node": "n1", "drain_node": "n2", "pool": "default one", "strategy": "spread pack",
	"team": "red", "teams": "red", "apps": "shop git", "origin": "shop compose empty", "from": "shop staging",
	"CreateApp.app": "one two", "BeginClone.app": "four shop",
	"DiffReleases.from": "v1", "DiffReleases.to": "v1 v2", "DeleteAppBackup.backup": "one",
	"host": "www.example.com", "hosts": "www.example.com *.example.com", "domain": "other.test", "server": "images.test",
	"role": "viewer deployer team-admin admin agent", "path": "/files /data", "image": "app other:2", "version": "16 18",
	"set": "VERSION MODE USUAL_URL @shared:one", "unset": "VERSION", "command": "serve test", "trouble": "service node/n1",
	"query": "up sum(rate(up[1m]))", "repository": "acme/shop", "branch": "main", "commit": strings.Repeat("a", 40),
	"Session.kind": "logs exec attach copy_in copy_out proxy sync compare develop", "RunJob.name": "fill long",
	"ChangeManifest.kind": "resource resource resource volume variables port image text",
	"PutChannel.kind":     "webhook slack", "PutChannel.url": "https://hooks.test/one",
	"PutGitHost.kind": "gitea", "PutGitHost.url": "http://127.0.0.1:3000", "PutCatalogue.url": "https://git.test/ours",
	"Propose.kind": "release promotion rollback variables scale restart restore update",
}

// lists has the call that lists each kind of object, by the word for it in the names of fields and calls.
var lists = []struct {
	noun string
	call *calls.Call
}{
	{"build", calls.ListBuilds.Call}, {"release", calls.ListReleases.Call}, {"promote", calls.ListReleases.Call},
	{"rollback", calls.ListReleases.Call}, {"deployment", calls.ListDeployments.Call},
	{"process", calls.ListProcesses.Call}, {"backup", calls.ListBackups.Call}, {"volume", calls.ListVolumeRecords.Call},
	{"job", calls.ListJobs.Call}, {"proposal", calls.ListProposals.Call}, {"operation", calls.ListOperations.Call},
}

var (
	oddTexts = []string{"", " ", "-", ".", "/", "..", "*", "@", ":", "a/b", "a.1", "v0", "v-1", "${", "\x00", "é\n", "sha256:",
		strings.Repeat("x", 300)}
	oddNumbers   = []int64{-1, math.MinInt64, math.MaxInt32, math.MaxInt64, int64(time.Hour)}
	oddDocuments = []string{"null", "{}", "[]", "{", "[null]"}
)

func oneOf[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

func (g generator) odd() bool { return g.IntN(10) == 0 }

func (g generator) request() proto.Message {
	request := reflect.New(g.call.Request).Interface().(proto.Message)
	if frame, ok := request.(*pb.Frame); ok && !g.odd() {
		frame.Kind = &pb.Frame_Open{Open: &pb.Open{}}
		g.fillMessage(frame.GetOpen().ProtoReflect())
		return frame
	}
	g.fillMessage(request.ProtoReflect())
	stayInside(request)
	return request
}

// stayInside keeps the server from Let's Encrypt, and from asking the machine for credentials of AWS.
func stayInside(request proto.Message) {
	switch r := request.(type) {
	case *pb.PutCertificateAuthorityRequest:
		r.Authority = pb.Marshal(api.CertificateAuthority{Directory: "no URL"})
	case *pb.PutAWSRequest:
		invalid := account
		invalid.Region = "no region"
		r.Account = pb.Marshal(invalid)
	}
}

// skips reports whether to leave out a field. The first fields of a type are usually the required ones.
func (g generator) skips(name string, position int) bool {
	if position < 2 || name == "type" || name == "manifest" {
		return g.odd()
	}
	return g.IntN(min(position, 4)) > 0
}

func (g generator) fillMessage(m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		switch name := string(f.Name()); {
		case name == "request_id" && !g.odd(), g.skips(name, i):
		case f.IsMap():
			m.Mutable(f).Map().Set(g.scalar(f.MapKey(), name).MapKey(), g.scalar(f.MapValue(), name))
		case f.IsList():
			for range oneOf(g, 1, 1, 1, 2) {
				m.Mutable(f).List().Append(g.scalar(f, name))
			}
		case f.Message() != nil:
			g.fillMessage(m.Mutable(f).Message())
		default:
			m.Set(f, g.scalar(f, name))
		}
	}
}

func (g generator) scalar(f protoreflect.FieldDescriptor, name string) protoreflect.Value {
	if f.Kind() == protoreflect.BytesKind {
		return protoreflect.ValueOfBytes(g.bytes(calls.DocumentIn(f), name))
	}
	if f.Kind() == protoreflect.StringKind {
		return protoreflect.ValueOfString(g.text(name))
	}
	v := reflect.New(reflect.TypeOf(f.Default().Interface())).Elem()
	g.fill(v, name)
	return protoreflect.ValueOf(v.Interface())
}

// bytes returns a JSON document of a type, or an archive if there is no type.
func (g generator) bytes(document reflect.Type, name string) []byte {
	switch {
	case g.odd():
		return []byte(oneOf(g, oddDocuments...))
	case document == nil:
		archive := exportOf(g.text("manifest"), "web")
		return []byte(archive[:len(archive)/oneOf(g, 1, 1, 2)])
	}
	v := reflect.New(document)
	g.fill(v.Elem(), name)
	text, _ := json.Marshal(v.Interface()) // an empty document is a fine request too
	return text
}

func (g generator) fill(v reflect.Value, name string) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Now().Add(oneOf(g, -time.Hour, 0, time.Hour, math.MinInt64))))
	case kind == reflect.String:
		v.SetString(g.text(name))
	case kind == reflect.Bool:
		v.SetBool(g.IntN(2) == 0)
	case v.CanInt() && name == "version" && !g.odd():
		v.SetInt(1)
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(g.number()).Convert(v.Type()))
	case kind == reflect.Pointer && !g.odd():
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem(), name)
	case kind == reflect.Slice:
		length := oneOf(g, 0, 1, 1, 2)
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		for i := range length {
			g.fill(v.Index(i), name)
		}
	case kind == reflect.Map:
		key := reflect.New(v.Type().Key()).Elem()
		g.fill(key, name)
		value := reflect.New(v.Type().Elem()).Elem()
		g.fill(value, name)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := strings.ToLower(v.Type().Field(i).Name); !g.skips(field, i) {
				g.fill(v.Field(i), field)
			}
		}
	}
}

func (g generator) number() int64 {
	if g.IntN(4) == 0 {
		return oneOf(g, oddNumbers...)
	}
	return oneOf[int64](g, 0, 1, 1, 1, 2, 3)
}

func (g generator) text(field string) string {
	switch own := plausible[g.call.Name+"."+field]; {
	case g.odd():
		return oneOf(g, oddTexts...)
	case own != "":
		return oneOf(g, strings.Fields(own)...)
	case field == "app":
		return string(g.app)
	case field == "source":
		return ""
	case field == "type":
		return oneOf(g, manifests.Types()...).Name
	case field == "manifest", field == "deploy", field == "text":
		return oneOf(g, manifest(1, ""), manifest(2, ""), composedApp, "resources: {usual: {type: postgres}}")
	}
	for _, l := range lists {
		if field == l.noun || field == "id" && strings.Contains(strings.ToLower(g.call.Name), l.noun) {
			return oneOf(g, append(g.list(l.call), "")...)
		}
	}
	if words := plausible[field]; words != "" {
		return oneOf(g, strings.Fields(words)...)
	}
	return oneOf(g, "one", "two", "")
}
