package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
	"slipway/internal/textfile"
)

func (s CLI) loginCommand() *cobra.Command {
	var name, ca, token string
	var browser bool
	c := s.NewCommand(shell.Command{
		Use: "login ADDRESS", Short: "Log in to a rack",
		Long: "Log in to the rack at HOST:PORT. Slipway saves the address and your token on\n" +
			"this machine, and later commands use them.\n\n" +
			"If the rack has a login provider (single sign-on), you approve the login in a\n" +
			"browser. Otherwise you are prompted for a token, which an admin creates with\n" +
			"`slipway rack tokens create`. Without a terminal, the token is read from\n" +
			"standard input, which keeps it out of your shell history.\n\n" +
			"--ca is the certificate that identifies the rack. It is not secret: copy it\n" +
			"from /var/lib/slipway/server/machine/trust.pem on any server. If an admin\n" +
			"invites you with `slipway rack tokens invite`, the invitation shows a login\n" +
			"command with everything filled in.",
		Example: "  slipway login rack.example.com:7420 --ca ca.crt\n  slipway login rack.example.com:7420 --ca ca.crt < token",
		Args:    shell.Between(1, 1),
		Run: func(ctx context.Context, args []string) error {
			target := client.Context{Addr: args[0], Token: token}
			var err error
			if target.CA, err = readCA(ctx, ca, target.Addr); err != nil {
				return err
			}
			if browser && token != "" {
				return shell.Usage("--browser gets a token from the login provider; leave out --token")
			}
			return s.login(ctx, name, target, browser)
		},
	})
	c.Flags().StringVar(&name, "name", "", "local name for the rack (default: the rack's own name)")
	c.Flags().StringVar(&ca, "ca", "", "file with the rack's CA certificate, or its fingerprint as sha256:...")
	c.Flags().StringVar(&token, "token", "", "token to use instead of reading one from standard input")
	c.Flags().BoolVar(&browser, "browser", false, "log in through the login provider, even without a terminal")
	return c
}

// readCA returns the certificate that the flag --ca stands for; "" for none.
func readCA(ctx context.Context, flag, addr string) (string, error) {
	if fingerprint, ok := strings.CutPrefix(flag, "sha256:"); ok {
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		return machine.FetchCA(ctx, addr, strings.ToLower(fingerprint))
	}
	if flag == "" {
		return "", nil
	}
	pem, err := shell.ReadText(flag)
	if err != nil {
		return "", shell.Usage("read the CA: %w", err)
	}
	return string(pem), nil
}

func (s CLI) login(ctx context.Context, name string, target client.Context, browser bool) error {
	_, err := s.LoadConfig() // before anybody approves in vain
	if err != nil {
		return err
	}
	if target.Token == "" {
		if target.Token, err = s.askToken(ctx, target, browser); err != nil {
			return err
		}
	}
	if target.Token, err = tokenIn(target.Token); err != nil {
		return err
	}
	var info api.RackInfo
	err = s.Step("Trying "+target.Addr, func() (string, error) {
		if s.Rack, err = client.Dial(ctx, target); err != nil {
			return "", err
		}
		if info, err = s.Rack.Rack(ctx); err == nil {
			target.Others, err = shell.OtherServers(ctx, s.Rack, target.Addr)
			target.Learned = s.Now().UTC().Truncate(time.Second)
		}
		if who, failed := s.Rack.Caller(ctx); err == nil && failed == nil && who.Person != nil {
			target.Person = who.Name
			return fmt.Sprintf("%s, as %s (%s of %s)", info.Name, who.Name, who.Role, tokenApps(who)), nil
		}
		return info.Name, err
	})
	if err != nil {
		return err
	}
	if name == "" {
		name = info.Name
	}
	if ca := s.Rack.CA(); ca != "" {
		target.CA = ca
	}
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	conf.Racks[name], conf.Current = target, name
	if err := s.SaveConfig(conf); err != nil {
		return err
	}
	return s.Print(map[string]string{"rack": name, "addr": target.Addr}, func() error {
		return s.Println(fmt.Sprintf("Rack %s is the current one.", name))
	})
}

// savedToken finds the secret in what `slipway rack tokens create` prints.
var savedToken = pattern.New(`(?m)^slip_[a-z0-9]+\r?$`)

// tokenIn returns the token that a text is or has. The error does not quote the text, which may be another secret.
func tokenIn(input string) (string, error) {
	text := strings.TrimSpace(textfile.Decode(input))
	if found := savedToken.FindAllString(text, 2); len(found) == 1 {
		return strings.TrimSpace(found[0]), nil
	}
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", shell.Usage("that is not one token; a token is a single word that begins with slip_, " +
			"and an admin creates it with: slipway rack tokens create NAME --role ROLE")
	}
	return text, nil
}
