package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"slipway/agent/router"
	"slipway/api"
)

// TestRouterHearsOfBalancers: the agent's flags about load balancers reach the configuration of its router. Wrong
// values are refused before anything starts.
func TestRouterHearsOfBalancers(t *testing.T) {
	for _, c := range []struct{ flags, want string }{
		{"", "[] 0 1m15s false"},
		{"--trusted-proxy 192.0.2.7 --proxy-sets-proto", "[192.0.2.7/32] 0 1m15s false"},
		{"--standard-http", "[] 0 1m15s true"},
		{"--trusted-proxy 10.0.0.0/16,192.0.2.7 --trusted-proxy 2001:db8::/32 --public-https 443 --keep-alive 10m", "[10.0.0.0/16 192.0.2.7/32 2001:db8::/32] 443 10m0s false"},
	} {
		var f agentFlags
		agent := &cobra.Command{}
		f.register(agent)
		if err := agent.ParseFlags(strings.Fields(c.flags)); err != nil {
			t.Fatal(err)
		}
		d, err := routerDaemon(paths{Dir: t.TempDir()}, f, "", 80, 443)
		if err != nil {
			t.Fatal(err)
		}
		command := routerCommand()
		if err := command.ParseFlags(d.Args[2:]); err != nil {
			t.Fatal(err)
		}
		var told edgeFlags
		flags := command.Flags()
		told.proxies, _ = flags.GetStringSlice("trusted-proxy")
		told.https, _ = flags.GetInt("public-https")
		told.keepAlive, _ = flags.GetDuration("keep-alive")
		told.standard, _ = flags.GetBool("standard-http")
		told.setProto, _ = flags.GetBool("proxy-sets-proto")
		var config router.Config
		if err := told.apply(&config); err != nil {
			t.Fatal(err)
		}
		if config.ProxiesSetProto != strings.Contains(c.flags, "--proxy-sets-proto") {
			t.Errorf("%q reaches the router as %+v", c.flags, config)
		}
		if got := fmt.Sprint(config.TrustedProxies, " ", config.HTTPSPort, " ", config.KeepAlive, " ", config.StandardHTTP); got != c.want {
			t.Errorf("%q reaches the router as %s, want %s", c.flags, got, c.want)
		}
	}
	for flag, want := range map[string]string{
		"--trusted-proxy=10.0.0.0/99": `trusted proxy "10.0.0.0/99" is neither an address nor a network such as 10.0.0.0/16`,
		"--trusted-proxy=alb.example": `trusted proxy "alb.example" is neither`,
		"--public-https=70000":        "--public-https 70000 is not a port",
		"--proxy-sets-proto":          "add --trusted-proxy",
		"--keep-alive=0s":             "--keep-alive 0s is too short",
	} {
		for _, command := range []string{"agent", "dev"} {
			var out bytes.Buffer
			err := run(t.Context(), []string{command, "--dir", t.TempDir(), flag}, nil, &out, &out)
			if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %s: %v, want %s", command, flag, err, want)
			}
		}
	}
}
