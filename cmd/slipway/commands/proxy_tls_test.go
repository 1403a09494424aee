package commands

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// carrierTo returns a carrier to a local address.
func carrierTo(address string) carrier {
	return func(ctx context.Context, in io.Reader, out io.Writer) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		defer conn.Close()
		go io.Copy(conn, in)
		_, err = io.Copy(out, conn)
		return err
	}
}

func TestProxySpeaksTLSForAPlainClient(t *testing.T) {
	hello := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") })
	secure, plain := httptest.NewTLSServer(hello), httptest.NewServer(hello)
	defer secure.Close()
	defer plain.Close()
	get := func(s *httptest.Server) (string, error) {
		var out strings.Builder
		err := withTLS(carrierTo(s.Listener.Addr().String()))(t.Context(), strings.NewReader("GET / HTTP/1.0\r\n\r\n"), &out)
		return out.String(), err
	}
	if out, err := get(secure); err != nil || !strings.HasSuffix(out, "hello") {
		t.Errorf("a port with TLS: %q, %v", out, err)
	}
	if out, err := get(plain); err == nil || out != "" {
		t.Errorf("a port without TLS: %q, %v", out, err)
	}
}
