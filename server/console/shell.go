package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/panics"
)

const (
	// aliveEvery is how often a browser is asked whether it is still there, and aliveMax how long it may take to answer.
	aliveEvery, aliveMax = 20 * time.Second, time.Minute
	// endMax is how long to wait for the end of a process whose shell was killed.
	endMax = 3 * time.Second
)

// shellCommand starts the best shell that the image has.
var shellCommand = []string{"sh", "-c", "command -v bash >/dev/null 2>&1 && exec bash; exec sh"}

// shellPolicy is the policy of the page with the terminal. xterm makes <style> elements and attributes. The elements
// need the number of the page.
func shellPolicy(number string) string {
	return strings.Replace(policy, "style-src 'self'",
		"style-src 'self'; style-src-elem 'self' 'nonce-"+number+"'; style-src-attr 'unsafe-inline'", 1)
}

// enters reports whether the caller may open a shell in a process, and the process runs.
func (l *call) enters(p *api.ProcessInfo) bool {
	return l.deploys() && p.Kind != api.KindBuild && !p.Started.IsZero() && p.Ended.IsZero()
}

// mayEnter returns an error if the caller may not run commands.
func (l *call) mayEnter() error {
	if l.deploys() {
		return nil
	}
	return api.Errorf(api.CodeDenied,
		"token %q has the role %s, which may not run commands; ask an admin for one with the role deployer", l.who.Name,
		cmp.Or(l.role, l.who.Role))
}

// shellPage is the data of the page with a terminal. With Resource, that has the prompt of this database.
type shellPage struct {
	api.ProcessInfo
	Resource string
}

// commandOf returns what the terminal of a page runs.
func (l *call) commandOf() ([]string, error) {
	if l.query("resource") == "" {
		return shellCommand, nil
	}
	r, err := l.rack.Resource(l, l.app(), api.ResourceName(l.query("resource")))
	if err == nil && len(r.Console) == 0 {
		err = api.Errorf(api.CodeConflict, "%s has no prompt", r.Name)
	}
	return r.Console, err
}

// showShell shows a terminal. The script of the page connects it.
func showShell(l *call) (*page, error) {
	if err := l.mayEnter(); err != nil {
		return nil, err
	}
	p, err := l.rack.Process(l, l.app(), api.ProcessID(l.r.PathValue("process")))
	if err != nil {
		return nil, err
	}
	out := &page{Title: fmt.Sprintf("Shell in %s %s", p.Service, p.ID), Tab: "shell"}
	if l.query("resource") != "" {
		out.Title, out.Tab = "Prompt for "+l.query("resource"), "data"
	}
	if l.enters(&p) {
		out.Number = formNumber()
		out.Parts = []part{{ID: "shell", Data: shellPage{p, l.query("resource")}}}
	} else {
		out.Parts = []part{{ID: "no-shell", Data: map[string]any{"Process": p, "End": l.gone(&p)}}}
	}
	return out, nil
}

// ending tells a browser how its shell has ended.
type ending struct {
	Says string `json:"says"`
	// Next is the page of another copy, if the process has ended.
	Next string `json:"next,omitempty"`
	// Denied means that the browser has to sign in again.
	Denied bool `json:"denied,omitempty"`
}

// terminal runs a shell in a process, and connects it with a browser. Errors are messages too, because browsers do not
// tell why a websocket was refused.
func (c *Console) terminal(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil) // refuses the pages of other sites
	if err != nil {
		c.cfg.Log.Debug("websocket refused", "path", r.URL.Path, "err", err)
		return
	}
	defer conn.CloseNow()
	end := ending{Says: "This server has reached its limit of open pages. Try again later."}
	select {
	case c.streams <- struct{}{}:
		end = c.shell(conn, r)
		<-c.streams
	default:
	}
	text, err := json.Marshal(end)
	if err != nil {
		c.cfg.Log.Error("end of a shell not sent to the browser", "err", err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), writeMax)
	defer cancel()
	if conn.Write(ctx, websocket.MessageText, text) == nil {
		_ = conn.Close(websocket.StatusNormalClosure, "") // the browser was first, or does not answer
	}
}

// shell runs a shell until it, the process, the pass of the browser or the connection ends.
func (c *Console) shell(conn *websocket.Conn, r *http.Request) ending {
	l, err := c.begin(r)
	var command []string
	if err == nil {
		err = l.mayEnter()
	}
	if err == nil {
		command, err = l.commandOf()
	}
	if err != nil {
		return ending{Says: sentence(err), Denied: api.CodeOf(err) == api.CodeDenied}
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	t := newTerminal(r.Context(), ctx, conn)
	panics.Go(ctx, func() { t.receive(cancel) }) // ends with the connection, as the next one
	panics.Go(ctx, func() { t.ask(cancel) })
	rows, _ := strconv.ParseUint(l.query("rows"), 10, 16)
	cols, _ := strconv.ParseUint(l.query("cols"), 10, 16) // 0 is a size that is not known
	process := api.ProcessID(r.PathValue("process"))
	code, err := l.rack.Exec(ctx, l.app(), client.Exec{Process: process, Command: command, TTY: true,
		Size: client.Size{Rows: uint16(rows), Cols: uint16(cols)}}, client.Streams{In: t, Out: t, Err: t, Resizes: t.sizes})
	if cause := context.Cause(ctx); cause != nil {
		return ending{Says: sentence(cause)} // which the browser sees if it is still there
	}
	return l.ended(process, code, err)
}

// ended says how a shell has ended, and why.
func (l *call) ended(process api.ProcessID, code int, err error) ending {
	if api.CodeOf(err) == api.CodeDenied {
		return ending{Says: sentence(err), Denied: true}
	}
	if api.CodeOf(err) == api.CodeInvalid && api.HasReason(err, api.ReasonCannotRun) {
		return ending{Says: fmt.Sprintf("This process's image has no shell. You can copy its files to your computer: "+
			"slipway ps cp %s:/PATH . -a %s. To get a shell here, use a base image that includes one.", process, l.app())}
	}
	if err != nil || code > 128 { // something killed it: perhaps the end of its process, which is known a little later
		ctx, cancel := context.WithTimeout(l, endMax)
		defer cancel()
		for ctx.Err() == nil {
			if p, failed := l.rack.Process(ctx, l.app(), process); failed == nil && !p.Ended.IsZero() {
				return l.gone(&p)
			}
			sleep(ctx, endMax/20)
		}
	}
	if err != nil {
		return ending{Says: sentence(err)}
	}
	return ending{Says: fmt.Sprintf("The shell exited with code %d.", code)}
}

// gone says that a process does not run, and finds another copy of its service.
func (l *call) gone(p *api.ProcessInfo) ending {
	end := ending{Says: fmt.Sprintf("Process %s is not running: it is %s.", p.ID, cmp.Or(p.Status, "unknown"))}
	if p.Exit != nil {
		end.Says = fmt.Sprintf("Process %s exited with code %d.", p.ID, *p.Exit)
	}
	copies, err := l.rack.Processes(l, client.ProcessFilter{App: l.app(), Service: p.Service})
	if err != nil {
		return end // the page of the app will say why
	}
	for i := range copies {
		if one := &copies[i]; one.ID != p.ID && one.Kind == p.Kind && one.Ready && l.enters(one) {
			end.Next = Path + "apps/" + string(l.app()) + "/processes/" + string(one.ID) + "/shell"
			break
		}
	}
	return end
}

// sentence writes an error as a sentence.
func sentence(err error) string {
	text := clean(err)
	return strings.ToUpper(text[:min(1, len(text))]) + text[min(1, len(text)):] + "."
}
