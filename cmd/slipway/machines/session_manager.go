package machines

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"slipway/api"
)

// sessionProxy is the ProxyCommand of ssh for a private address, $1, and a user, $2. EC2 Instance Connect lets the
// machine accept a key for a minute, and Session Manager carries the connection.
const sessionProxy = `
set -eu
exec 2>"$0.$1" # ssh drops it
[ -z "$region" ] || export AWS_REGION="$region"
id=$(aws ec2 describe-instances --output text --query 'Reservations[].Instances[].InstanceId' \
	--filters "Name=tag:slipway:stack,Values=$rack" "Name=private-ip-address,Values=$1" </dev/null)
[ -n "$id" ] || { echo "An error occurred: the stack has no instance with the address $1" >&2; exit 1; }
aws ec2-instance-connect send-ssh-public-key --instance-id "$id" --instance-os-user "$2" \
	--ssh-public-key "file://${0%/*}/key.pub" </dev/null >/dev/null
exec aws ssm start-session --target "$id" --document-name AWS-StartSSHSession --parameters portNumber=22
`

// hostsOf returns the destination of each machine that is not skipped, by ID, and prepares the way there.
func (o *Operator) hostsOf(ctx context.Context, r Reach, all fleet) (map[string]Host, error) {
	if !r.SessionManager {
		return r.hosts(all)
	}
	if _, err := exec.LookPath("aws"); err != nil || o.ssh.sockets == "" {
		return nil, api.Errorf(api.CodeInvalid, "--session-manager needs Linux or macOS, with the CLI of AWS and its plugin "+
			"for Session Manager; install both")
	}
	account, _ := o.rack.AWS(ctx) // without one, the region is that of the user's profile
	info, err := o.rack.Rack(ctx)
	if err != nil {
		return nil, err
	}
	r.User = cmp.Or(r.User, "ubuntu")
	if err := o.ssh.useSessionManager(ctx, account.Region, info.Name); err != nil {
		return nil, fmt.Errorf("prepare ssh for Session Manager: %w", err)
	}
	return r.hosts(all)
}

// useSessionManager makes a key for this run. The keys of hosts are not remembered: AWS vouches for the machine, and
// gives its address to another one later.
func (s *ssh) useSessionManager(ctx context.Context, region, rack string) error {
	key, proxy := filepath.Join(s.sockets, "key"), filepath.Join(s.sockets, "proxy")
	if said, err := exec.CommandContext(ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f",
		key).CombinedOutput(); err != nil {
		return fmt.Errorf("ssh-keygen: %w: %s", err, lastLine(string(said)))
	}
	s.options = []string{"-i", key, "-o", "IdentitiesOnly=yes", "-o", "ProxyCommand=sh " + proxy + " %h %r",
		"-o", "UserKnownHostsFile=" + filepath.Join(s.sockets, "known_hosts"), "-o", "StrictHostKeyChecking=accept-new"}
	return os.WriteFile(proxy, []byte("region="+quote(region)+" rack="+quote(rack)+sessionProxy), 0o600)
}

// proxySaid returns the errors of the last session to a host through Session Manager; "" for none.
func (s *ssh) proxySaid(hostname string) string {
	if s.options == nil {
		return ""
	}
	said, _ := os.ReadFile(filepath.Join(s.sockets, "proxy."+hostname))
	return string(said)
}
