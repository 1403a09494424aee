package rack

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// postForms uploads files with one presigned form of boto3, and prints what the bucket has then.
const postForms = `
import socket, sys, urllib.parse, boto3, botocore.config, requests
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda host, *rest, **named: resolve("127.0.0.1", *rest, **named)  # the router
at, ca = urllib.parse.urlsplit(sys.argv[1]), sys.argv[2]
s3 = boto3.client("s3", "us-east-1", endpoint_url=urllib.parse.parse_qs(at.query)["endpoint"][0], verify=ca,
    aws_access_key_id=at.username, aws_secret_access_key=at.password,
    config=botocore.config.Config(signature_version="s3v4"))
bucket = at.netloc.split("@")[1]
form = s3.generate_presigned_post(bucket, "inbox/${filename}")
for i in range(5):
    requests.post(form["url"], data=form["fields"], files={"file": (f"{i}.pdf", str(i))}, verify=ca).raise_for_status()
for o in s3.list_objects_v2(Bucket=bucket)["Contents"]:
    print(o["Key"], s3.get_object(Bucket=bucket, Key=o["Key"])["Body"].read().decode())
`

func formsKeepTheirFileNames(t *testing.T, r *rack) {
	need.Program(t, "/usr/bin/python3")
	modules := need.Unpacked(t, "python3-boto3", "python3-requests") + "/usr/lib/python3/dist-packages"
	programs.Box(t)
	r.Must("rack", "resources", "create", "s3", "--name", "inbox", "cpu=10")
	access, err := r.Access(0)
	if err != nil {
		t.Fatal(err)
	}
	ca := filepath.Join(t.TempDir(), "ca.pem")
	writeFile(t, ca, access.CA)
	at := strings.TrimSpace(r.Must("resources", "url", "inbox", "-a", "inbox"))
	client := exec.CommandContext(t.Context(), "/usr/bin/python3", "-c", postForms, at, ca)
	client.Env = []string{"PYTHONPATH=" + modules, "HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	client.Stderr = t.Output()
	got, err := client.Output()
	if want := "inbox/0.pdf 0\ninbox/1.pdf 1\ninbox/2.pdf 2\ninbox/3.pdf 3\ninbox/4.pdf 4\n"; err != nil || string(got) != want {
		t.Errorf("the bucket has %q: %v", got, err)
	}
}
