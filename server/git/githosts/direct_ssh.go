package githosts

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"slipway/api"
)

// hostKeyTypes has the types of host keys that the rack accepts, the preferred one first.
var hostKeyTypes = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSA,
}

var fingerprintRule = regexp.MustCompile(`^SHA256:[A-Za-z0-9+/]{43}$`)

// CheckFingerprint returns an error if a text is neither empty nor the fingerprint of a host key.
func CheckFingerprint(text string) error {
	if text != "" && !fingerprintRule.MatchString(text) {
		return api.Errorf(api.CodeInvalid,
			"%.60q is not a host key's fingerprint; write it as ssh-keygen -l prints it, beginning with SHA256", text)
	}
	return nil
}

// NewDeployKey returns a private key in PEM, and its line for authorized_keys.
func NewDeployKey(comment string) (private, public string, err error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return "", "", err
	}
	block, err1 := ssh.MarshalPrivateKey(key, "")
	half, err2 := ssh.NewPublicKey(key.Public())
	if err := cmp.Or(err1, err2); err != nil {
		return "", "", err
	}
	public = strings.TrimSpace(string(ssh.MarshalAuthorizedKey(half))) + " " + comment
	return string(pem.EncodeToMemory(block)), public, nil
}

// HostKey identifies the key of an SSH server. Type is "" if only the fingerprint is known.
type HostKey struct{ Fingerprint, Type string }

// logIn opens a connection that lasts until ctx ends. It prefers the type of the pinned host key, so a server that
// gains a key of another type does not look changed. Only if that type is unknown may it need more than one handshake.
func (d Direct) logIn(ctx context.Context) (*ssh.Client, error) {
	types := hostKeyTypes
	if d.HostKey.Type != "" {
		types = slices.Concat([]string{d.HostKey.Type}, types)
	}
	client, shown, err := d.handshake(ctx, types)
	first := shown
	for errors.Is(err, errOtherHostKey) {
		types = types[max(slices.Index(types, shown.Type), 0)+1:] // the server has none of the earlier types
		if d.HostKey.Type != "" || len(types) == 0 {
			return nil, d.changedHostKey(first)
		}
		client, shown, err = d.handshake(ctx, types)
		if _, lacks := errors.AsType[*ssh.AlgorithmNegotiationError](err); lacks {
			return nil, d.changedHostKey(first)
		}
	}
	if d.shown != nil {
		*d.shown = shown
	}
	return client, err
}

func (d Direct) changedHostKey(shown HostKey) error {
	return api.Errorf(api.CodeConflict, "the SSH host key of %s has changed: it is %s, and the rack expects %s; "+
		"if the server's operator confirms the new key, connect again with --host-key %[2]s", d.host, shown.Fingerprint,
		d.HostKey.Fingerprint).Because(api.ReasonHostKey)
}

// algorithmsFor returns the signature algorithms for some types of host keys.
func algorithmsFor(types []string) (algorithms []string) {
	for _, name := range types {
		if name == ssh.KeyAlgoRSA { // as an algorithm, this name means SHA-1
			algorithms = append(algorithms, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		} else {
			algorithms = append(algorithms, name)
		}
	}
	return algorithms
}

var errOtherHostKey = errors.New("the host key is not the pinned one")

func (d Direct) handshake(ctx context.Context, types []string) (_ *ssh.Client, hostKey HostKey, err error) {
	signer, err := ssh.ParsePrivateKey([]byte(d.Secret))
	if err != nil {
		return nil, hostKey, fmt.Errorf("read the deploy key: %w", err)
	}
	conn, err := d.dial(ctx, "tcp", d.Server())
	if err != nil {
		return nil, hostKey, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	shown, offered := make(chan HostKey, 1), false
	c, channels, requests, err := ssh.NewClientConn(conn, d.Server(), &ssh.ClientConfig{
		User: d.user, HostKeyAlgorithms: algorithmsFor(types), HostKeyCallback: d.checkHostKey(shown),
		Auth: []ssh.AuthMethod{ssh.PublicKeysCallback(func() ([]ssh.Signer, error) {
			offered = true
			return []ssh.Signer{signer}, nil
		})},
	})
	if len(shown) > 0 {
		hostKey = <-shown
	}
	switch _, broken := errors.AsType[net.Error](err); {
	case err == nil:
		return ssh.NewClient(c, channels, requests), hostKey, nil
	case offered && !broken && !errors.Is(err, io.EOF):
		return nil, hostKey, api.Errorf(api.CodeConflict, "%s does not accept the app's deploy key; add the key to the "+
			"repository, with read access; if the server accepts no Ed25519 keys, use the HTTPS URL with a token",
			d.host).Because(api.ReasonDeployKey)
	}
	return nil, hostKey, fmt.Errorf("connect to %s over SSH: %w", d.host, cmp.Or(ctx.Err(), err))
}

// checkHostKey accepts the pinned key, or any key if none is pinned yet. It sends the first key to shown.
func (d Direct) checkHostKey(shown chan<- HostKey) ssh.HostKeyCallback {
	return func(_ string, _ net.Addr, key ssh.PublicKey) error {
		fingerprint := ssh.FingerprintSHA256(key)
		select {
		case shown <- HostKey{fingerprint, key.Type()}:
		default:
		}
		if d.HostKey.Fingerprint != "" && fingerprint != d.HostKey.Fingerprint {
			return errOtherHostKey
		}
		return nil
	}
}

// relaySSH runs git against a socket whose other end leads to git-upload-pack on the server. With pipes, git could not
// signal the end of its requests, because several processes hold them open.
func (d Direct) relaySSH(ctx context.Context, g git, limit int64, run relayedRun) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	client, err := d.logIn(ctx)
	if err != nil {
		return "", err
	}
	ours, theirs, err := socketPair()
	if err != nil {
		return "", err
	}
	defer ours.Close()
	defer theirs.Close()
	refused := make(chan error, 1)
	go func() {
		refused <- d.uploadPack(client, ours, ours, limit)
		_ = ours.CloseWrite()            // it fails only if git has ended
		_, _ = io.Copy(io.Discard, ours) // so that git never blocks on a write
	}()
	g.env, g.files = append(g.env, "GIT_ALLOW_PROTOCOL=fd"), []*os.File{theirs}
	out, err := run(&g, "fd::3")
	if err != nil && len(refused) > 0 {
		return "", cmp.Or(<-refused, err)
	}
	return out, err
}

func socketPair() (*net.UnixConn, *os.File, error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "relay"), os.NewFile(uintptr(fds[1]), "git")
	defer ours.Close()
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return conn.(*net.UnixConn), theirs, nil
}

// uploadPack runs the server's side of a fetch. If that ends without any output, the error has the server's message.
func (d Direct) uploadPack(client *ssh.Client, in io.Reader, out io.Writer, limit int64) error {
	session, err := client.NewSession()
	if err != nil {
		return err
	}
	defer session.Close()
	// A server may ignore this variable, and then speaks version 0.
	_, err1 := session.SendRequest("env", false, ssh.Marshal(struct{ Name, Value string }{"GIT_PROTOCOL", "version=2"}))
	answer, err2 := session.StdoutPipe()
	var said firstBytes
	session.Stdin, session.Stderr = in, &said
	path := d.path
	if strings.HasPrefix(path, "/~") {
		path = path[1:]
	}
	if err := cmp.Or(err1, err2, session.Start("git-upload-pack '"+path+"'")); err != nil {
		return err
	}
	switch n, err := io.Copy(out, io.LimitReader(answer, limit)); {
	case n == limit:
		return fmt.Errorf("the server sends more than %s, the limit", api.Bytes(limit))
	case n > 0 || err != nil:
		return err
	}
	defer time.AfterFunc(connectMax, func() { client.Close() }).Stop()
	_ = session.Wait() // the message says more than the exit status
	return api.Errorf(api.CodeConflict, "%s refuses to send the repository (%s); check the URL, and add the app's deploy "+
		"key to the repository", d.host, line(strings.Join(strings.Fields(string(said)), " "))).Because(api.ReasonDeployKey)
}
