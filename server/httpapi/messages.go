package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/strict"
	"slipway/server/calls"
)

// A message is an object with the names of control.proto. It differs from the JSON of protobuf in two ways: a document
// is itself, not base64, and each number is a number.

const requestID = "request_id"

// inner are the fields that HTTP lacks: what a header or the body carries, what servers set, and what needs input while
// a stream lasts.
var inner = []string{
	"UploadSourceRequest.chunk", "UploadSourceRequest.base", "UploadSourceRequest.base_offset",
	"UploadSourceRequest.base_size", "ImportBuildRequest.chunk", "PushImageRequest.chunk",
	"UploadReleaseFileRequest.chunk", "DeployRequest.chunk",
	"Open.node", "Open.id", "Open.stdin", "Open.packed", "Open.port",
	"Frame.open", "Frame.stdin", "Frame.stdin_close", "Frame.resize", "Frame.packed", "Frame.failure",
}

// fieldsOf returns the fields of a message that HTTP has.
func fieldsOf(m protoreflect.MessageDescriptor) (all []protoreflect.FieldDescriptor) {
	for i := range m.Fields().Len() {
		if f := m.Fields().Get(i); f.Name() != requestID && !slices.Contains(inner, fmt.Sprint(m.Name(), ".", f.Name())) {
			all = append(all, f)
		}
	}
	return all
}

// scalars has the Go type for each kind of field that control.proto uses.
var scalars = map[protoreflect.Kind]reflect.Type{
	protoreflect.BoolKind: reflect.TypeFor[bool](), protoreflect.StringKind: reflect.TypeFor[string](),
	protoreflect.BytesKind: reflect.TypeFor[[]byte](), protoreflect.Int32Kind: reflect.TypeFor[int32](),
	protoreflect.Int64Kind: reflect.TypeFor[int64](), protoreflect.Uint32Kind: reflect.TypeFor[uint32](),
	protoreflect.Uint64Kind: reflect.TypeFor[uint64](),
}

// decodeRequest fills a message from JSON. An empty body has no fields.
func decodeRequest(body []byte, m protoreflect.Message) error {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	value, err := strict.Parse(body)
	if err == nil {
		err = decode(value, m, nil)
	}
	return invalid(err)
}

// invalid returns the error for a mistake in a request; nil for none. Its object is the place.
func invalid(err *strict.Error) error {
	if err == nil {
		return nil
	}
	return &api.Error{Code: api.CodeInvalid, Message: "the request: " + err.Error(), Reason: api.ReasonBadField,
		Object: fmt.Sprintf("%.200s", strings.Join(err.Path, "."))}
}

// decodeQuery fills a message from the address of an upload.
func decodeQuery(query url.Values, m protoreflect.Message) error {
	object := map[string]any{}
	for name, values := range query {
		var list []any
		for _, value := range values {
			list = append(list, value)
			if !utf8.ValidString(value) {
				return invalid(&strict.Error{Path: []string{name}, Problem: "it is not UTF-8"})
			}
		}
		object[name] = list
		if f := m.Descriptor().Fields().ByName(protoreflect.Name(name)); f != nil && !f.IsList() && len(list) == 1 {
			object[name] = queryValue(values[0], f)
		}
	}
	return invalid(decode(object, m, nil))
}

// queryValue returns a query parameter as a JSON value. If it has the wrong type for its field, decode reports that.
func queryValue(text string, f protoreflect.FieldDescriptor) any {
	if f.Kind() == protoreflect.StringKind {
		return text
	}
	if value, err := strict.Parse([]byte(text)); err == nil {
		return value
	}
	return text
}

func decode(value any, m protoreflect.Message, path []string) *strict.Error {
	object, ok := value.(map[string]any)
	if !ok {
		return &strict.Error{Path: path, Problem: "it must be an object with keys"}
	}
	fields := map[string]protoreflect.FieldDescriptor{}
	for _, f := range fieldsOf(m.Descriptor()) {
		fields[string(f.Name())] = f
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		f, at := fields[name], append(slices.Clip(path), name)
		switch {
		case name == requestID:
			return &strict.Error{Path: at, Problem: "send it in the header Idempotency-Key"}
		case f == nil:
			return strict.Unknown(at, slices.Sorted(maps.Keys(fields)))
		case object[name] == nil:
		case f.ContainingOneof() != nil && m.WhichOneof(f.ContainingOneof()) != nil:
			return &strict.Error{Path: at, Problem: fmt.Sprint("it excludes ", m.WhichOneof(f.ContainingOneof()).Name())}
		default:
			if err := decodeField(object[name], m, f, at); err != nil {
				return err
			}
		}
	}
	return nil
}

func decodeField(value any, m protoreflect.Message, f protoreflect.FieldDescriptor, path []string) *strict.Error {
	object, isObject := value.(map[string]any)
	list, isList := value.([]any)
	switch {
	case f.IsMap() && !isObject:
		return &strict.Error{Path: path, Problem: "it must be an object with keys"}
	case f.IsList() && !isList:
		return &strict.Error{Path: path, Problem: "it must be a list"}
	case f.IsMap():
		for _, key := range slices.Sorted(maps.Keys(object)) {
			one, err := decodeValue(object[key], f.MapValue(), append(path, key))
			if err != nil {
				return err
			}
			m.Mutable(f).Map().Set(protoreflect.ValueOfString(key).MapKey(), one)
		}
	case f.IsList():
		for i, element := range list {
			one, err := decodeValue(element, f, append(path, fmt.Sprint(i)))
			if err != nil {
				return err
			}
			m.Mutable(f).List().Append(one)
		}
	case f.Message() != nil:
		return decode(value, m.Mutable(f).Message(), path)
	default:
		one, err := decodeValue(value, f, path)
		if err != nil {
			return err
		}
		m.Set(f, one)
	}
	return nil
}

// decodeValue reads a scalar or a document.
func decodeValue(value any, f protoreflect.FieldDescriptor, path []string) (none protoreflect.Value, _ *strict.Error) {
	document := calls.DocumentIn(f)
	t := cmp.Or(document, scalars[f.Kind()])
	if value == nil || t == nil {
		return none, &strict.Error{Path: slices.Clone(path), Problem: "it cannot be null"}
	}
	decoded := reflect.New(t)
	if err := strict.Decode(value, decoded.Interface(), path...); err != nil {
		return none, err
	}
	if document != nil {
		return protoreflect.ValueOfBytes(pb.Marshal(value)), nil
	}
	return protoreflect.ValueOf(decoded.Elem().Interface()), nil
}

// encodeAnswer returns what an answer is in JSON.
func encodeAnswer(answer proto.Message) any {
	switch answer := answer.(type) {
	case *pb.Document:
		return json.RawMessage(answer.GetJson())
	case *pb.Documents:
		all := make([]json.RawMessage, len(answer.GetJson()))
		for i, one := range answer.GetJson() {
			all[i] = one
		}
		return all
	}
	return encode(answer.ProtoReflect())
}

// mayLack reports whether the JSON of a message leaves out a field that is not set.
func mayLack(f protoreflect.FieldDescriptor) bool {
	return f.HasPresence() || calls.DocumentIn(f) != nil && !f.IsList()
}

func encode(m protoreflect.Message) map[string]any {
	object := map[string]any{}
	for _, f := range fieldsOf(m.Descriptor()) {
		switch name, value := string(f.Name()), m.Get(f); {
		case mayLack(f) && !m.Has(f):
		case f.IsMap():
			all := map[string]any{}
			for key, one := range value.Map().Range {
				all[key.String()] = encodeValue(one, f.MapValue())
			}
			object[name] = all
		case f.IsList():
			all := make([]any, value.List().Len())
			for i := range all {
				all[i] = encodeValue(value.List().Get(i), f)
			}
			object[name] = all
		default:
			object[name] = encodeValue(value, f)
		}
	}
	return object
}

func encodeValue(value protoreflect.Value, f protoreflect.FieldDescriptor) any {
	switch {
	case f.Message() != nil:
		return encode(value.Message())
	case calls.DocumentIn(f) != nil:
		return json.RawMessage(value.Bytes())
	case f.Kind() == protoreflect.BytesKind:
		return append([]byte{}, value.Bytes()...)
	}
	return value.Interface()
}
