package commands

import (
	"context"
	"fmt"
	"net/url"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) openCommand() *cobra.Command {
	printOnly := false
	c := s.NewCommand(shell.Command{
		Use: "open [SERVICE] [/PATH]", Names: shell.ServiceNames, Short: "Open an app in your browser",
		Long: "Print the app's URL and open it in your browser. Set $BROWSER to use a\n" +
			"different program.\n\n" +
			"You can omit SERVICE if only one service has a URL, or if the service is called\n" +
			"web.",
		Example: "  slipway open\n  slipway open admin /login\n  slipway open --print", Args: shell.Between(0, 2),
		Check: checkPage,
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.open(ctx, c, printOnly || s.JSON)
		}),
	})
	c.Flags().BoolVar(&printOnly, "print", false, "print the URL without opening it")
	return c
}

func (s CLI) open(ctx context.Context, c shell.Call, printOnly bool) error {
	service, page, err := s.pageOf(ctx, c, "open")
	if err != nil {
		return err
	}
	address := page.String()
	doc := map[string]string{"service": string(service), "url": address}
	if err := s.Print(doc, func() error { return s.Println(shell.OneLine(address)) }); err != nil || printOnly {
		return err
	}
	return s.browse(ctx, address)
}

// splitPage returns the service and the path in the arguments of `open` and `apps visit`. Both are optional.
func splitPage(args []string) (service, path string) {
	if last := len(args) - 1; last >= 0 && strings.HasPrefix(args[last], "/") {
		return shell.First(args[:last]), args[last]
	}
	return shell.First(args), ""
}

// checkPage refuses a second argument that is not a path.
func checkPage(_ context.Context, args []string) error {
	if _, path := splitPage(args); len(args) == 2 && path == "" {
		return shell.Usage("the path %.80q does not begin with /", args[1])
	}
	return nil
}

// pageOf returns the page that the arguments [SERVICE] [/PATH] of a command name.
func (s CLI) pageOf(ctx context.Context, c shell.Call, command string) (api.ServiceName, *url.URL, error) {
	name, path := splitPage(c.Args)
	services, err := c.Rack.Services(ctx, c.App)
	if err != nil {
		return "", nil, err
	}
	service, err := serviceToOpen(services, c.App, api.ServiceName(name), command)
	if err != nil {
		return "", nil, err
	}
	page, err := pageAt(service, path)
	return service.Name, page, err
}

// pageAt returns the URL of a service, with a path unless that is "".
func pageAt(service api.ServiceInfo, path string) (*url.URL, error) {
	address := service.URL
	if path != "" {
		address = strings.TrimSuffix(address, "/") + path
	}
	at, err := url.Parse(address)
	if err != nil || at.Scheme != "http" && at.Scheme != "https" { // the system would also start a program by its URL
		return nil, shell.Usage("%.200q is not the URL of a web page", address)
	}
	return at, nil
}

// serviceToOpen returns the service with a name. Without a name, it returns the only one with a URL, or web.
func serviceToOpen(
	all []api.ServiceInfo, app api.AppName, name api.ServiceName, command string,
) (none api.ServiceInfo, err error) {
	var names, public []string
	for _, v := range all {
		names = append(names, string(v.Name))
		if v.URL != "" {
			public = append(public, string(v.Name))
		}
	}
	switch {
	case name != "":
	case len(public) == 0:
		return none, api.Errorf(api.CodeNotFound,
			"app %s has no service with a URL; give one a port in the manifest, and run: slipway deploy -a %s", app, app)
	case len(public) == 1:
		name = api.ServiceName(public[0])
	case slices.Contains(public, "web"):
		name = "web"
	default:
		return none, shell.Usage("several services have a URL: %s; name one: slipway %s %s",
			strings.Join(public, ", "), command, public[0])
	}
	i := slices.Index(names, string(name))
	if i < 0 {
		return none, api.NotFoundSee("service", string(name), names, "slipway ps services -a "+string(app))
	}
	if all[i].URL == "" {
		return none, api.Errorf(api.CodeConflict,
			"service %s has no URL, because it is internal or has no HTTP port; to reach it, see: slipway ps proxy --help", name)
	}
	return all[i], nil
}

// browserCommand returns the command that opens the URL that follows it; nil if there is no screen for a browser.
func browserCommand(system string, env map[string]string) []string {
	if own := commandWords(env["BROWSER"]); len(own) > 0 {
		return own
	}
	switch {
	case system == "windows":
		return []string{"rundll32", "url.dll,FileProtocolHandler"} // start would need cmd, which interprets & and ^
	case system == "darwin":
		return []string{"open"}
	case env["DISPLAY"] != "" || env["WAYLAND_DISPLAY"] != "":
		return []string{"xdg-open"}
	}
	return nil
}

// commandWords splits the command in a variable such as BROWSER or EDITOR. The program's path may have spaces, as in
// C:\Program Files, if it stands alone or in double quotes.
func commandWords(command string) []string {
	command = strings.TrimSpace(command)
	if quoted, ok := strings.CutPrefix(command, `"`); ok {
		program, args, _ := strings.Cut(quoted, `"`)
		return append([]string{program}, strings.Fields(args)...)
	}
	if _, err := exec.LookPath(command); err == nil {
		return []string{command}
	}
	return strings.Fields(command)
}

// browserWait is how long a browser has to fail. One that was not running before does not return until it is closed.
const browserWait = 2 * time.Second

// browse opens a URL in the browser.
func (s CLI) browse(ctx context.Context, address string) error {
	words := browserCommand(runtime.GOOS, s.Env)
	if words == nil {
		fmt.Fprintln(s.Err, "NOTE: there is no display for a browser here; open the URL yourself, or set BROWSER")
		return nil
	}
	browser := exec.Command(words[0], append(words[1:], address)...)
	browser.Env = s.Environ()
	ended := make(chan error, 1)
	go func() { ended <- browser.Run() }() // may outlive the command
	select {
	case err := <-ended:
		if err != nil {
			return fmt.Errorf("start the browser with %s: %w; open the URL yourself, or set BROWSER", words[0], err)
		}
	case <-time.After(browserWait):
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}
