package alerts

import (
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
)

// postfix is a Postfix on loopback, with the mailboxes ops, dev and new at example.com. It has no way to send mail on.
type postfix struct {
	t               *testing.T
	root, dir, addr string
}

// Each connection gets a new smtpd, which reads the settings again.
const postfixSettings = `compatibility_level = 3.6
myhostname = mail.example.com
mydestination =
inet_protocols = ipv4
mail_owner = daemon
setgid_group = mail
import_environment = MAIL_CONFIG LD_LIBRARY_PATH
daemon_directory = ROOT/usr/lib/postfix/sbin
meta_directory = DIR
queue_directory = DIR/queue
data_directory = DIR/data
maillog_file = /dev/stdout
max_use = 1
in_flow_delay = 0
alias_maps =
smtpd_peername_lookup = no
smtpd_client_connection_count_limit = 0
virtual_mailbox_domains = example.com
virtual_mailbox_base = DIR/mail
virtual_mailbox_maps = inline:{ops@example.com=ops/, dev@example.com=dev/, new@example.com=new/}
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
`

const postfixServices = `%s inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
proxymap unix - - n - - proxymap
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
virtual unix - n n - - virtual
postlog unix-dgram n - n - 1 postlogd
`

func startPostfix(t *testing.T) *postfix {
	const daemon, nobody = 1, 65534
	need.Root(t)
	p := &postfix{t: t, root: need.Unpacked(t, "postfix"), addr: ports.Addr(t)}
	var err error
	p.dir, err = os.MkdirTemp("", "postfix") // Postfix cannot enter the directory of the test
	p.check(err)
	t.Cleanup(func() { os.RemoveAll(p.dir) })
	p.check(os.Chmod(p.dir, 0o755))
	for _, name := range strings.Fields("data queue/pid queue/public queue/private queue/incoming queue/active " +
		"queue/deferred queue/bounce queue/defer queue/trace queue/corrupt queue/hold") {
		p.check(errors.Join(os.MkdirAll(p.dir+"/"+name, 0o755), os.Chown(p.dir+"/"+name, daemon, daemon)))
	}
	p.check(errors.Join(os.Mkdir(p.dir+"/mail", 0o755), os.Chown(p.dir+"/mail", nobody, nobody)))
	p.write("master.cf", fmt.Sprintf(postfixServices, p.addr))
	p.configure("")
	libraries, _ := filepath.Glob(p.root + "/usr/lib/*")
	// The shell is the first process of a namespace, so all of Postfix ends with it, even if the test crashes.
	master := exec.Command("sh", "-c", `"$@"; exit`, "sh", p.root+"/usr/lib/postfix/sbin/master", "-c", p.dir, "-d", "-s")
	master.Env = []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":")}
	master.Stdout, master.Stderr = t.Output(), t.Output()
	master.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	p.check(master.Start())
	t.Cleanup(func() {
		master.Process.Kill()
		master.Wait()
	})
	await.For(t, "listening Postfix", 30*time.Second, func() (string, bool) {
		conn, err := net.Dial("tcp", p.addr)
		if err == nil {
			conn.Close()
		}
		return fmt.Sprint(err), err == nil
	})
	return p
}

func (p *postfix) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// write replaces a file. It dates the file back, because Postfix waits for a file that has just changed.
func (p *postfix) write(name, text string) {
	draft, past := p.dir+"/draft", time.Now().Add(-time.Hour)
	p.check(os.WriteFile(draft, []byte(text), 0o644))
	p.check(os.Chtimes(draft, past, past))
	p.check(os.Rename(draft, p.dir+"/"+name))
}

// configure replaces the settings that are added to the usual ones.
func (p *postfix) configure(more string) {
	p.write("main.cf", strings.NewReplacer("ROOT", p.root, "DIR", p.dir).Replace(postfixSettings)+more+"\n")
}

// take waits until the queue is empty, and then empties a mailbox. It returns the bodies of the mails by subject.
func (p *postfix) take(mailbox string) map[string]string {
	p.t.Helper()
	await.For(p.t, "empty queue", 30*time.Second, func() (string, bool) {
		incoming, _ := filepath.Glob(p.dir + "/queue/incoming/*")
		active, _ := filepath.Glob(p.dir + "/queue/active/*")
		return fmt.Sprint(incoming, active), len(incoming)+len(active) == 0
	})
	bodies := map[string]string{}
	files, _ := filepath.Glob(p.dir + "/mail/" + mailbox + "/new/*")
	for _, file := range files {
		text, err := os.ReadFile(file)
		p.check(errors.Join(err, os.Remove(file)))
		letter, err := mail.ReadMessage(strings.NewReader(string(text)))
		p.check(err)
		body, err := io.ReadAll(quotedprintable.NewReader(letter.Body))
		p.check(err)
		_, subject, _ := strings.Cut(letter.Header.Get("Subject"), "] ")
		if _, twice := bodies[subject]; twice {
			p.t.Errorf("%s got %q twice", mailbox, subject)
		}
		bodies[subject] = string(body)
	}
	return bodies
}
