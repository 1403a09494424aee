package api

import "time"

// HTTP is what routers do with the requests for a service besides passing them on. Except for load shedding and
// recording routes, all of it is off unless it is set.
type HTTP struct {
	// RequestID gives each request an ID, in the header X-Request-Id.
	RequestID bool `json:"request_id,omitempty" since:"6"`
	// Log is the format of the access log, "combined" or "json"; "" for none.
	Log string `json:"log,omitempty" since:"6"`
	// BodyMax limits the body of a request; 0 for no limit.
	BodyMax Bytes `json:"body_max,omitempty" since:"6"`
	// RateEvery is the time after which a client may send one more request; 0 for no limit. RateBurst is how many it
	// may send at once.
	RateEvery time.Duration `json:"rate_every,omitempty" since:"6"`
	RateBurst int           `json:"rate_burst,omitempty" since:"6"`
	// Errors are the pages that replace those of the router.
	Errors []ErrorPage `json:"errors,omitempty" since:"6"`
	// Logins are the users who may use the service; empty lets everybody.
	Logins []Login `json:"logins,omitempty" since:"6"`
	// Compress compresses texts for clients that accept it.
	Compress bool `json:"compress,omitempty" since:"6"`
	// StripPrefix removes the path under which a request has found the service.
	StripPrefix bool `json:"strip_prefix,omitzero" since:"12"`
	// Headers are set in every response.
	Headers []Header `json:"headers,omitzero" since:"12"`
	// HSTS is the value of Strict-Transport-Security in responses over HTTPS; "" for none.
	HSTS        string       `json:"hsts,omitzero" since:"12"`
	CORS        *CORS        `json:"cors,omitzero" since:"12"`
	ForwardAuth *ForwardAuth `json:"forward_auth,omitzero" since:"12"`
	// Open are the paths, as the service gets them, that need neither Logins nor ForwardAuth.
	Open []string `json:"open,omitzero" since:"12"`
	// Concurrency is how many requests for each copy a router lets wait for their responses at once. With 0, routers
	// find a limit when the service is overloaded. ConcurrencyOff means no limit.
	Concurrency int `json:"concurrency,omitzero" since:"14"`
	// NoRoutes keeps routers from recording the paths of requests.
	NoRoutes bool `json:"no_routes,omitzero" since:"15"`
}

// ConcurrencyOff is the value of HTTP.Concurrency that turns load shedding off.
const ConcurrencyOff = -1

// Header is a header of responses. Its name is in canonical form. An empty value removes it.
type Header struct {
	Name  string `json:"name,omitzero" since:"12"`
	Value string `json:"value,omitzero" since:"12"`
}

// CORS says which other sites may use a service in a browser.
type CORS struct {
	// Origins are "https://app.example", "https://*.example" for one more label, or "*".
	Origins []string `json:"origins,omitzero" since:"12"`
	// Methods and Headers are those that requests may have; empty allows all.
	Methods []string `json:"methods,omitzero" since:"12"`
	Headers []string `json:"headers,omitzero" since:"12"`
	// Expose are the headers of responses that scripts may read.
	Expose      []string      `json:"expose,omitzero" since:"12"`
	Credentials bool          `json:"credentials,omitzero" since:"12"`
	MaxAge      time.Duration `json:"max_age,omitzero" since:"12"` // of the answer to a preflight
}

// ErrorPage is a page for a status, such as "502", or for a class of them, "5xx".
type ErrorPage struct {
	Status string `json:"status,omitempty" since:"6"`
	File   string `json:"file,omitempty" since:"6"` // of the source, which has the text
	Text   string `json:"text,omitempty" since:"6"` // HTML, JSON or plain text
}

// Login is a user with a password.
type Login struct {
	User string `json:"user,omitempty" since:"6"`
	// Variable is the variable of the app that has the password; "" if the manifest has its hash.
	Variable string `json:"variable,omitempty" since:"6"`
	Hash     string `json:"hash,omitempty" since:"6"` // bcrypt
}
