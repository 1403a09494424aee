package health

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
)

// greeting checks whether a database is ready for queries. After a crash, a database accepts connections long before
// its recovery has finished. No greeting needs a password. A database without a free connection is ready: it serves
// those that it has, and its clients must learn the real reason.
type greeting struct {
	say    string
	answer func(*bufio.Reader) error
	// leave is said after a good answer, if it is not "". What the database says to it does not count.
	leave string
}

var greetings = map[string]greeting{
	"postgres": postgres, "postgis": postgres,
	"mysql": {answer: mysqlAnswer}, "mariadb": {answer: mysqlAnswer, leave: mariadbLogin}, // the server speaks first
	"redis": redis, "valkey": redis,
	"memcached": {say: "version\r\n", answer: func(r *bufio.Reader) error { return line(r, "VERSION") }},
}

// postgres starts a session for a user "app", and ends it when the server asks for a password.
var postgres = greeting{say: "\x00\x00\x00\x1f\x00\x03\x00\x00user\x00app\x00database\x00app\x00\x00",
	answer: func(r *bufio.Reader) error {
		kind, err := r.ReadByte()
		if err != nil || kind == 'R' {
			return err
		}
		message := make([]byte, 512)
		n, _ := r.Read(message) // as much of the error message as there is
		for field := range bytes.SplitSeq(message[min(n, 4):n], []byte{0}) {
			if string(field) == "C53300" { // too many connections; the code comes before the text
				return nil
			}
			if text, ok := bytes.CutPrefix(field, []byte("M")); ok {
				return fmt.Errorf("the database says: %s", text)
			}
		}
		return fmt.Errorf("the answer begins with %q", kind)
	}}

// mariadbLogin names a user and a method of login that does not exist, so that the server asks for another. MariaDB
// logs a client that hangs up before it has named a user, and one with a wrong password, but not one that leaves then.
var mariadbLogin = "\x2d\x00\x00\x01" + // length and sequence number
	"\x01\x82\x08\x00" + "\x00\x00\x00\x01" + "\x2d" + // protocol 4.1 with methods of login; packets of 16 MiB; UTF-8
	strings.Repeat("\x00", 23) + "health\x00" + "\x00" + "none\x00"

// trustedBy greets a Postgres server that asks for no password. It would log an unknown user, and a session that breaks
// off, each time. So this starts a whole session, and ends it.
func trustedBy(user string) greeting {
	start := "\x00\x03\x00\x00user\x00" + user + "\x00database\x00postgres\x00\x00"
	length := binary.BigEndian.AppendUint32(nil, uint32(4+len(start)))
	return greeting{say: string(length) + start + "X\x00\x00\x00\x04", answer: func(r *bufio.Reader) error {
		err := postgres.answer(r)
		if err == nil {
			_, _ = io.Copy(io.Discard, r) // it has answered
		}
		return err
	}}
}

func mysqlAnswer(r *bufio.Reader) error {
	head := make([]byte, 5) // length, sequence number and type of the packet
	for i := range head {
		var err error
		if head[i], err = r.ReadByte(); err != nil {
			return err
		}
	}
	const handshake, failure, tooManyConnections = 10, 0xff, 1040
	code, _ := r.Peek(2) // a handshake has none
	full := head[4] == failure && len(code) == 2 && binary.LittleEndian.Uint16(code) == tooManyConnections
	if head[4] == handshake || full {
		return nil
	}
	return errors.New("the database refuses connections")
}

var redis = greeting{say: "PING\r\n", answer: func(r *bufio.Reader) error {
	return line(r, "+PONG", "-NOAUTH", "-ERR max number of clients")
}}

// line reads a response of one line, which must begin with one of the given texts.
func line(r *bufio.Reader, good ...string) error {
	text, err := r.ReadString('\n')
	if err != nil {
		return err
	}
	for _, one := range good {
		if strings.HasPrefix(text, one) {
			return nil
		}
	}
	return fmt.Errorf("it says: %s", strings.TrimSpace(text))
}

// greet sends a greeting to a database and checks the response.
func greet(ctx context.Context, hostport string, g greeting) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", hostport)
	if err != nil {
		return err
	}
	defer conn.Close()
	if until, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(until); err != nil {
			return err
		}
	}
	if _, err := conn.Write([]byte(g.say)); err != nil {
		return err
	}
	if err = g.answer(bufio.NewReader(conn)); errors.Is(err, os.ErrDeadlineExceeded) {
		return context.DeadlineExceeded
	}
	if err == nil && g.leave != "" {
		if _, failed := conn.Write([]byte(g.leave)); failed == nil {
			_, _ = conn.Read(make([]byte, 512)) // unread data would reset the connection
		}
	}
	return err
}
