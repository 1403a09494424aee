package manifest

import (
	"slices"

	"slipway/api"
)

// HasTLS reports whether the rack gives a resource a certificate. Other images may start their server in another way.
func HasTLS(spec *api.ServiceSpec) bool {
	return resourceTemplates[spec.Resource].scheme == "postgres" && officialImages.MatchString(spec.Image)
}

// tlsKey is where Postgres reads its certificate and its key.
const tlsKey = "/tmp/slipway-server.pem"

// tlsScript copies them there. Postgres refuses a key that is not its own, and only the image knows the number of its
// user.
const tlsScript = `(umask 077; cat "$0" >` + tlsKey + `) || exit
test "$(id -u)" != 0 || chown postgres ` + tlsKey + ` || exit
exec docker-entrypoint.sh "$@"`

// WithTLS returns a command with which a Postgres accepts TLS too. file has its certificate and its key. command has
// "postgres" before the flags of the server, also if it is that of a standby. Like Tune, it is in no release.
func WithTLS(command []string, file string) []string {
	if len(command) == 0 {
		command = []string{"postgres"}
	}
	flags := slices.Index(command, "postgres") + 1 // those of the manifest come later, and win
	return slices.Concat([]string{"sh", "-c", tlsScript, file}, command[:flags],
		[]string{"-c", "ssl=on", "-c", "ssl_cert_file=" + tlsKey, "-c", "ssl_key_file=" + tlsKey}, command[flags:])
}
