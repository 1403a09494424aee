// Package manifest parses manifests. Load turns the text of a manifest and an environment into services, resources,
// timers and warnings.
//
// Load is pure: it does no I/O, reads no clock and starts nothing. Callers read the first of FileNames that exists.
// The CLI and the server both use this package, so `slipway apps validate` and a promotion always agree. It imports
// only api, small internal libraries and a YAML parser.
//
// # Pipeline
//
//	text → tokens for ${NAME} → YAML nodes → tree of nodes: limits, aliases, values of ${NAME}
//	     → check against the table of known keys: kinds, ranges, unknown keys, dialect
//	     → readers: defaults and typed values → rules between objects → Manifest
//
// These steps are packages in internal: tree builds the nodes, grammar has the table of known keys, service and mounts
// read most of a service.
//
// The table is the only place that defines which keys exist, what values they accept, which dialect has them, and
// whether they have an effect yet. The readers rely on this check, and treat an invalid value as absent. So all
// problems are reported at once, and each only once.
//
// The limits in limits.go and internal/tree bound the cost of any text, so that a server can load manifests from
// untrusted users. testdata/attributes.txt shows the effect of each attribute, and docs/reference/manifest.md or
// docs/reference/convox.md describes it. A test checks that no key of the table is missing.
//
// # Dialects
//
// A manifest can use the attributes of both Convox dialects. Where their defaults differ (sticky, init, the unit of
// cpu), those of v3 apply, unless the manifest uses attributes that exist only in v2 and none that exist only in v3.
// Evidence lists the attributes that led to the choice.
//
// # Deliberate differences from Convox
//
//   - A service receives only the variables that the manifest declares for it, as in v2. Convox v3 injects the
//     whole environment into every service, against its own documentation. That would give each service the
//     secrets of all others, even in apps that rely on their separation, and a changed variable would replace the
//     processes of all services. "*" declares all variables. Undelivered lists those that no service receives.
//   - ${NAME} is replaced in values after the YAML is parsed. Convox replaces it in the text before. The result is
//     the same for ordinary values. It differs if a value contains YAML syntax: quotes, " #", ": " and line breaks
//     stay text and never become structure. A key or a list of several items cannot come from one variable.
//     Variables that are used only in comments do not count. Convox has no defaults, and no variables of the rack.
//   - A command given as a string is split into words and run directly, or with sh -c if it needs a shell. If the
//     command itself runs a shell, as in sh -c "…", that shell expands the variables of its script.
//   - Scalars are text as written: `version: 9.10` is "9.10" and `image: y` is "y", where YAML 1.1 reads "9.1" and
//     "true". A warning reports such differences.
//   - Duplicate keys are errors. An unknown key refuses a new build in slipway.yml. In convox.yml it does so only if it
//     would protect a service or keep data, and so does an annotation that restricts access and cannot be converted.
//   - A balancer or a host port without a whitelist has that of its service.
//   - An explicit 0 counts, where Convox treats 0 as not set. Where 0 makes no sense, such as a probe every 0
//     seconds, it is treated as in Convox.
//   - A singleton has one copy. In Convox, `singleton` only means that the old copy stops before the new one
//     starts.
//   - internalRouter means internal until there is a router for internal names, so that the service is not
//     reachable from outside.
//   - A volume whose source is a system directory is refused, except for the few that can be mounted read-only.
package manifest
