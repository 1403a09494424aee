package convox

import (
	"strings"
	"time"

	"slipway/api"
	"slipway/server/convox/shapes"
)

// socketMethod is the method of routes for websockets: a GET with an upgrade.
const socketMethod = "SOCKET"

// The rights of the control API that a token may need. The roles viewer, deployer and admin have them.
const (
	rightRead   = "read"
	rightDeploy = "deploy"
	rightAdmin  = "administer"
)

// route is one row of the table.
type route struct {
	method  string // the HTTP method, or socketMethod
	path    string // with {names}; {key...} matches the rest
	summary string
	right   string // the highest right that its calls need
	calls   []string
	params  []param
	// body describes the raw body; "" if there is none, or a form.
	body string
	// answer is a value of the type in the answer; nil for "ok", or for bytes.
	answer any
	// shownAsItIs is true if the CLI of Convox does not look for an exit status in the answer, and would print it.
	shownAsItIs bool
	serve       func(c *call) error
	// unsupported is the reason why the rack does not support this yet: the route answers 501.
	unsupported string
}

// place is the part of the request with a parameter.
type place string

const (
	inPath   place = "path"
	inQuery  place = "query"
	inForm   place = "form"
	inHeader place = "header"
)

// kind is the type of a parameter.
type kind string

const (
	kindText     kind = "string"
	kindNumber   kind = "integer"
	kindBool     kind = "boolean"
	kindDuration kind = "duration" // "2m0s", or a number of seconds
	kindPairs    kind = "pairs"    // A=1&B=2, escaped as in a URL
)

// param is one parameter of a route.
type param struct {
	name string
	in   place
	kind kind // "" is kindText
	// required parameters must be present and not empty.
	required bool
	// most is the limit for the length of a text, in bytes, or for a number; 0 means textMax or numberMax. least is
	// the lower limit for a number.
	least, most int
	doc         string
	// unsupported parameters exist in Convox but not in this rack: a request with one gets a 501.
	unsupported bool
}

const (
	textMax   = 4 << 10
	nameMax   = 255
	numberMax = 1 << 30
)

// names returns the parameters in the path of a route.
func (r *route) names() (out []param) {
	for segment := range strings.SplitSeq(r.path, "/") {
		start, end := strings.IndexByte(segment, '{'), strings.IndexByte(segment, '}')
		if start < 0 || end < start {
			continue
		}
		name := strings.TrimSuffix(segment[start+1:end], "...")
		p := param{name: name, in: inPath, required: name != "key", most: nameMax, doc: pathDocs[name]}
		if name == "port" {
			p.kind, p.least, p.most = kindNumber, 1, 65_535
		}
		out = append(out, p)
	}
	return out
}

// pathDocs describes the parameters in paths.
var pathDocs = map[string]string{
	"app": "name of the app", "id": "ID", "pid": "ID of the process", "service": "name of the service",
	"key":  "key of the object, which may be empty",
	"name": "name", "host": "host", "port": "port", "server": "host of the registry",
	"org": "name of the organisation, which is ignored", "rack": "name of the rack, which is ignored",
}

// all returns every parameter of a route.
func (r *route) all() []param { return append(r.names(), r.params...) }

// pattern returns the pattern for http.ServeMux, which supports only whole segments as parameters.
func (r *route) pattern() string {
	method := r.method
	if method == socketMethod {
		method = "GET"
	}
	return method + " " + strings.Replace(r.path, "{id}.tgz", "{id}", 1)
}

// archive reports whether the path ends with {id}.tgz.
func (r *route) archive() bool { return strings.HasSuffix(r.path, "{id}.tgz") }

// arg returns a parsed and checked argument, or false if it is not in the request.
func arg[T any](c *call, name string) (T, bool) {
	v, ok := c.args[name].(T)
	return v, ok
}

func (c *call) text(name string) string {
	v, _ := arg[string](c, name)
	return v
}

func (c *call) number(name string, otherwise int) int {
	if v, ok := arg[int](c, name); ok {
		return v
	}
	return otherwise
}

func (c *call) flag(name string, otherwise bool) bool {
	if v, ok := arg[bool](c, name); ok {
		return v
	}
	return otherwise
}

func (c *call) duration(name string, otherwise time.Duration) time.Duration {
	if v, ok := arg[time.Duration](c, name); ok {
		return v
	}
	return otherwise
}

// Row describes one route for documentation and tests.
type Row struct {
	Method      string // the HTTP method, or SOCKET for a websocket
	Path        string
	Summary     string
	Right       string // what the token needs: read, deploy or administer
	Unsupported string // why the route answers 501; "" if it works
}

// Table describes all routes.
func Table() (out []Row) {
	for _, rt := range routes() {
		out = append(out, Row{rt.method, rt.path, rt.summary, rt.right, rt.unsupported})
	}
	return out
}

// process returns the process in the path.
func (c *call) process() api.ProcessID { return shapes.BareID(c.text("pid")) }
