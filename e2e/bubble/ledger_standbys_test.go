package bubble

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"slipway/agent"
	"slipway/api"
	"slipway/api/pb"
	"slipway/runtime/fake"
)

// role is what the orders of the rack have made of a copy of Postgres.
type role struct {
	standby  bool
	settings string
}

var settingOf = regexp.MustCompile(`(?m)(?:^|\b)(synchronous_standby_names|host|application_name)(?: = '([^']*)'|=(\S+))`)

func (r role) setting(name string) string {
	for _, m := range settingOf.FindAllStringSubmatch(r.settings, -1) {
		if m[1] == name {
			return m[2] + m[3]
		}
	}
	return ""
}

// takeStoredRole gives a server that starts the role that its data have.
func (c *container) takeStoredRole() {
	c.role = role{c.read("standby") != "" || slices.Contains(c.Command, "standby"), c.read("settings")}
}

func (c *container) setRole(r role) {
	c.role = r
	c.store("settings", r.settings)
	c.store("standby", map[bool]string{true: "yes"}[r.standby])
}

// position stands for the end of the WAL of a copy.
func (c *container) position() int { return 1 + len(c.read("ledger")) }

// followers returns the standbys that stream from a primary.
func (l *ledger) followers(primary *container) (all []*container) {
	for _, c := range l.containers {
		if c.runs() && c.role.standby && c.role.setting("host") == primary.addr {
			all = append(all, c)
		}
	}
	return all
}

func (l *ledger) replicate(primary *container) {
	for _, c := range l.followers(primary) {
		for _, file := range []string{"ledger", "logins", "timeline"} {
			c.store(file, primary.read(file))
		}
	}
}

// waitsFor reports whether a standby can confirm the commits of a primary.
func waitsFor(primary, standby *container) bool {
	names := strings.FieldsFunc(primary.role.setting("synchronous_standby_names"),
		func(r rune) bool { return strings.ContainsRune("(), ", r) })
	return slices.Contains(names, standby.role.setting("application_name"))
}

// commit adds a row, unless the primary would wait for a standby in vain.
func (l *ledger) commit(primary *container, line string) bool {
	followers := l.followers(primary)
	confirmed := slices.ContainsFunc(followers, func(c *container) bool { return waitsFor(primary, c) })
	if !confirmed && primary.role.setting("synchronous_standby_names") != "" || !primary.add(line) {
		return false
	}
	for _, c := range followers {
		c.add(line)
	}
	return true
}

// order plays the scripts that give a copy its role. Their last line says what to do.
func (l *ledger) order(c *container, p *fake.Process, script string) int {
	_, _ = io.Copy(io.Discard, p.Stdin) // the login of a standby
	l.mu.Lock()
	defer l.mu.Unlock()
	function := script[strings.LastIndex(script, "\n")+1:]
	settings := strings.ReplaceAll(script[max(0, strings.LastIndex(script, " settings=")):], `'\''`, "'")
	switch name, _, _ := strings.Cut(function, " "); name {
	case "invite", "sql", "inherit":
		return 0
	case "examine": // whatever else happens to a database here, it is never sick
		fmt.Fprintln(p.Stdout, "0 f f")
		return 0
	case "pg_isready":
		for _, other := range l.containers {
			if other.runs() && strings.Contains(script, "primary='"+other.addr+"'") {
				return 0
			}
		}
		return 2
	case "lead":
		if c.role.standby {
			c.store("timeline", c.read("timeline")+"+")
		}
		c.setRole(role{false, settings})
	case "join", "follow", "fence":
		c.setRole(role{true, settings})
	default:
		fmt.Fprintf(p.Stderr, "nobody plays the script %q", function)
		return 127
	}
	for _, primary := range l.containers {
		if primary.runs() && primary.addr == c.role.setting("host") {
			l.replicate(primary)
		}
	}
	if strings.HasPrefix(function, "fence") {
		fmt.Fprintln(p.Stdout, c.position())
	}
	fmt.Fprintln(p.Stdout, 1+len(c.read("timeline")))
	return 0
}

// ports lets the leader ask the databases of a ledger. Without one, it changes nothing.
type ports struct {
	agent.Streams
	ledger *ledger
}

// Serve speaks as much of the protocol of Postgres as the questions about standbys need.
func (s ports) Serve(ctx context.Context, open *pb.Open, stream agent.FrameStream) error {
	if s.ledger == nil || open.Kind != "proxy" {
		return s.Streams.Serve(ctx, open, stream)
	}
	conn := &frames{FrameStream: stream}
	client := pgproto3.NewBackend(conn, conn)
	if _, err := client.ReceiveStartupMessage(); err != nil {
		return err
	}
	for client.Send(&pgproto3.AuthenticationOk{}); ; client.Send(&pgproto3.CommandComplete{}) {
		client.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		if err := client.Flush(); err != nil {
			return err
		}
		message, err := client.Receive()
		query, ok := message.(*pgproto3.Query)
		if err != nil || !ok {
			return err
		}
		rows, err := s.ledger.ask(api.ProcessID(open.Process), query.String)
		if err != nil {
			return err
		}
		client.Send(&pgproto3.RowDescription{Fields: make([]pgproto3.FieldDescription, 4)})
		for _, row := range rows {
			client.Send(&pgproto3.DataRow{Values: bytes.Split([]byte(row), []byte("|"))})
		}
	}
}

// ask answers a question of the leader.
func (l *ledger) ask(id api.ProcessID, query string) (rows []string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.containers[id]
	if c == nil || !c.runs() {
		return nil, errors.New("connection refused")
	}
	if strings.Contains(query, "TO PROGRAM") {
		return nil, nil
	}
	if strings.Contains(query, "pg_stat_wal_receiver") {
		for _, primary := range l.containers {
			if primary.runs() && primary.addr == c.role.setting("host") {
				rows = append(rows, "1|||")
			}
		}
		return rows, nil
	}
	for _, s := range l.followers(c) {
		rows = append(rows, fmt.Sprintf("%s|%d|%.1s|%[2]d",
			strings.TrimPrefix(s.role.setting("application_name"), "slipway_"), s.position(), fmt.Sprint(waitsFor(c, s))))
	}
	return append(rows, fmt.Sprintf("%s|%d||", c.role.setting("synchronous_standby_names"), c.position())), nil
}

// frames is the connection in a stream.
type frames struct {
	agent.FrameStream
	unread []byte
}

func (f *frames) Read(p []byte) (int, error) {
	for len(f.unread) == 0 {
		frame, err := f.Recv()
		if err != nil {
			return 0, err
		}
		f.unread = frame.GetStdin()
	}
	n := copy(p, f.unread)
	f.unread = f.unread[n:]
	return n, nil
}

func (f *frames) Write(p []byte) (int, error) {
	return len(p), f.Send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: bytes.Clone(p)}})
}
