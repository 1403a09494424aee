package commands

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
)

// carrier connects a pair of streams to a port in the rack, until the port closes the connection.
type carrier func(ctx context.Context, in io.Reader, out io.Writer) error

// withTLS returns a carrier for plain text that speaks TLS to the port. It does not verify the certificate, which is
// often self-signed: the user names a process rather than a host, and the rack connects to that process.
func withTLS(carry carrier) carrier {
	return func(ctx context.Context, in io.Reader, out io.Writer) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		near, far := net.Pipe()
		defer near.Close()
		ended := make(chan error, 1)
		go func() {
			ended <- carry(ctx, far, far)
			far.Close()
		}()
		err := speakTLS(ctx, near, in, out)
		select {
		case broken := <-ended:
			return cmp.Or(broken, err)
		default:
			return err
		}
	}
}

// speakTLS copies in to a TLS server and its answers to out, until the server closes the connection.
func speakTLS(ctx context.Context, conn net.Conn, in io.Reader, out io.Writer) error {
	secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	if err := secure.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("the TLS handshake failed: %w; if the port does not expect TLS, leave out --tls", err)
	}
	go func() { // ends when the caller closes in
		_, _ = io.Copy(secure, in) // a broken connection also fails the copy below
		_ = secure.CloseWrite()
	}()
	_, err := io.Copy(out, secure)
	return err
}
