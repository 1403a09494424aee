# Installs Slipway on a new machine, and brings it into its rack. The variables above say which machine it is.
# Secrets come from the bucket, and reach curl through its standard input: others could read its arguments.
set -eu
export DEBIAN_FRONTEND=noninteractive
root=${SLIPWAY_ROOT:-}
etc=$root/etc/slipway data=$root/var/lib/slipway/server log=$root/var/log/slipway-boot.log
imds=${AWS_EC2_METADATA_SERVICE_ENDPOINT:-http://169.254.169.254}/latest
instance=unknown step='ask the metadata service'
exec >>"$log" 2>&1

# A new role takes a while to work, so every error is tried again.
web() { curl -fsS --connect-timeout 10 --max-time 600 --retry "${SLIPWAY_RETRIES:-6}" --retry-all-errors "$@"; }

meta() {
	session=$(web -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 300' "$imds/api/token") || return
	printf 'header = "X-aws-ec2-metadata-token: %s"\n' "$session" | web -K - "$imds/meta-data/$1"
}

field() { printf '%s\n' "$keys" | sed -n "s/.*\"$1\" *: *\"\([^\"]*\)\".*/\1/p"; }

signed() {
	service=$1 && shift
	profile=$(meta iam/security-credentials/) && keys=$(meta "iam/security-credentials/$profile") || return
	printf 'user = "%s:%s"\nheader = "x-amz-security-token: %s"\n' \
		"$(field AccessKeyId)" "$(field SecretAccessKey)" "$(field Token)" |
		web -K - --aws-sigv4 "aws:amz:$region:$service" "$@"
}

s3() { signed s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -H "x-amz-expected-bucket-owner: $account" "$@"; }

signal() {
	[ "$role" = agent ] || signed cloudformation -o /dev/null "$cloudformation/" -d \
		"Action=SignalResource&Version=2010-05-15&StackName=$stack&LogicalResourceId=$resource&UniqueId=$instance&Status=$1"
}

# AWS deletes a machine that has failed, so the end of its log goes to the bucket.
failed() {
	set +e
	journalctl -u "slipway-$role" -n 10 -o cat -q --no-pager
	echo "$role $instance could not $step"
	tail -n 20 "$log" >"$log.end"
	s3 -T "$log.end" "$bucket/failed/$instance"
	signal FAILURE
	exit 1
}
trap failed EXIT

instance=$(meta instance-id)
address=$(meta local-ipv4)

step='fetch the package'
package=$root/var/tmp/slipway.deb
s3 -o "$package" "$bucket/slipway.deb"

step='install the package'
apt_install 24 "$package"
rm "$package"

token=$etc/join-$role.token
addresses="--node-addr $address --router-host 0.0.0.0" flags='--ec2 --http 80 --https 443' from=join-agent.token
if [ "$role" = server ]; then
	addresses="--advertise $address" flags="--rack $rack --domain $domain --http 80 --https 443"
	from=servers/join-server.token
fi
settings() { printf 'SLIPWAY_ADDRESSES=%s\nSLIPWAY_START=%s\nSLIPWAY_FLAGS=%s\n' "$addresses" "$1" "$flags" >"$etc/$role.env"; }

step='fetch its join token'
if [ -z "$join" ]; then
	settings --bootstrap
else
	(umask 077 && s3 -o "$token" "$bucket/$from")
	settings "--join $join --token-file $token"
fi

step="start slipway-$role"
timeout 600 systemctl enable --now "slipway-$role"
settings '' # a server that loses its data must not create another rack
rm -f "$token"

step='store the tokens of the rack'
if [ -z "$join" ]; then
	s3 -T "$data/join-agent.token" "$bucket/join-agent.token"
	for file in join-server.token machine/trust.pem admin.token; do s3 -T "$data/$file" "$bucket/servers/${file##*/}"; done
fi

step='tell CloudFormation'
signal SUCCESS
trap - EXIT
