package saturation

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	// waitMax is how long a login or a query may take.
	waitMax = 3 * time.Second
	// The pooler's image is the user's choice, so the memory and the CPU that it can demand of the agent are limited.
	messageMax    = 8 << 10
	iterationsMax = 100_000
)

// errWaits means that the pooler has accepted the login, but has not answered the query in time.
var errWaits = errors.New("the query waits for a connection")

// Login is how an app reaches its pooler.
type Login struct{ Addr, User, Password string }

// Query logs in and runs a query that has at most one column. It returns the value of the last row.
func (l Login) Query(ctx context.Context, database, query string) (string, error) {
	conn, err := (&net.Dialer{Timeout: waitMax}).DialContext(ctx, "tcp", l.Addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return l.queryOn(conn, database, query)
}

func (l Login) queryOn(conn net.Conn, database, query string) (string, error) {
	s := session{conn: conn, password: l.Password, nonce: rand.Text()}
	const version = "\x00\x03\x00\x00"
	if _, err := s.exchange("", version+"user\x00"+l.User+"\x00database\x00"+database+"\x00\x00"); err != nil {
		return "", fmt.Errorf("log in: %w", err)
	}
	value, err := s.exchange("Q", query+"\x00")
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return "", errWaits
	}
	_ = s.send("X", "") // the connection is closed anyway
	return value, err
}

// session speaks as much of the Postgres protocol as one query needs.
type session struct {
	conn            net.Conn
	password, nonce string
}

func withLength(length int, body string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(length))) + body
}

func (s session) send(kind, body string) error {
	_, err := io.WriteString(s.conn, kind+withLength(4+len(body), body))
	return err
}

func (s session) receive() (kind byte, body []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(s.conn, head[:]); err != nil {
		return 0, nil, err
	}
	length := binary.BigEndian.Uint32(head[1:])
	if length < 4 || length > messageMax {
		return 0, nil, fmt.Errorf("a message has %d bytes", length)
	}
	body = make([]byte, length-4)
	_, err = io.ReadFull(s.conn, body)
	return head[0], body, err
}

// exchange sends a message, and reads until the server is ready for the next. It returns the value of the last row.
func (s session) exchange(kind, body string) (value string, err error) {
	if err := s.conn.SetDeadline(time.Now().Add(waitMax)); err != nil {
		return "", err
	}
	if err := s.send(kind, body); err != nil {
		return "", err
	}
	const rowHeader = 6 // the number of columns, and the length of the first
	for {
		switch kind, body, err := s.receive(); {
		case err != nil:
			return "", err
		case kind == 'Z':
			return value, nil
		case kind == 'E':
			return "", fmt.Errorf("the server says %q", body)
		case kind == 'D' && len(body) >= rowHeader:
			value = string(body[rowHeader:])
		case kind == 'R' && len(body) >= 4:
			if err := s.authenticate(binary.BigEndian.Uint32(body), string(body[4:])); err != nil {
				return "", err
			}
		}
	}
}

// authenticate answers one step of SCRAM-SHA-256. It does not verify the server, which is a container of this node.
func (s session) authenticate(step uint32, challenge string) error {
	const accepted, saslBegin, saslContinue, saslFinal = 0, 10, 11, 12
	first := "n=,r=" + s.nonce
	switch step {
	case accepted, saslFinal:
		return nil
	case saslBegin:
		response := "n,," + first
		return s.send("p", "SCRAM-SHA-256\x00"+withLength(len(response), response))
	case saslContinue:
		response, err := scramResponse(s.password, first, challenge)
		if err != nil {
			return err
		}
		return s.send("p", response)
	}
	return fmt.Errorf("authentication method %d is not supported", step)
}

// scramResponse returns the client's final message (RFC 5802, section 3).
func scramResponse(password, first, challenge string) (string, error) {
	fields := strings.Split(challenge+",,", ",") // nonce, salt, iterations
	salt, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(fields[1], "s="))
	iterations, _ := strconv.Atoi(strings.TrimPrefix(fields[2], "i=")) // 0 if it is not a number
	if err != nil || iterations < 1 || iterations > iterationsMax {
		return "", fmt.Errorf("invalid SCRAM challenge %q", challenge)
	}
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", err
	}
	key := sign(salted, "Client Key")
	stored := sha256.Sum256(key)
	final := "c=biws," + fields[0]
	proof := sign(stored[:], first+","+challenge+","+final)
	subtle.XORBytes(proof, proof, key)
	return final + ",p=" + base64.StdEncoding.EncodeToString(proof), nil
}

func sign(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
