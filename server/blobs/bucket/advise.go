package bucket

import (
	"cmp"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// emptySum is the SHA-256 of nothing, which requests without a body are signed with.
const emptySum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// settingMax limits the answer about a setting, in bytes.
const settingMax = 64 << 10

// Advise returns what the operator may want to change in the settings of the bucket, which the rack leaves alone.
// Services that do not know these settings get no advice.
func (b *Client) Advise(ctx context.Context) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, b.check)
	defer cancel()
	switch closed, code := b.closed(ctx); {
	case code == "AccessDenied":
		notes = append(notes, "the access key may not read whether the bucket is closed to the public; "+
			"look for Block Public Access in the settings of the bucket")
	case code == "NoSuchPublicAccessBlockConfiguration" || code == "" && !closed:
		notes = append(notes, "the bucket could be opened to the public; turn on Block Public Access in its settings")
	}
	rules, err := b.client.GetBucketLifecycle(ctx, b.at.Bucket)
	if minio.ToErrorResponse(err).Code == "NoSuchLifecycleConfiguration" {
		return append(notes, incompleteNote)
	}
	if err != nil || rules == nil {
		return notes
	}
	for _, r := range rules.Rules {
		if r.Status == "Enabled" && !r.AbortIncompleteMultipartUpload.IsDaysNull() {
			return notes
		}
	}
	return append(notes, incompleteNote)
}

const incompleteNote = "the parts of interrupted uploads stay in the bucket; add a lifecycle rule that deletes incomplete " +
	"multipart uploads after 7 days"

// closed asks whether all kinds of public access are blocked. code is why there is no answer; "" if there is one. The
// client of the bucket does not know this setting.
func (b *Client) closed(ctx context.Context) (closed bool, code string) {
	at, err := url.JoinPath(b.at.Endpoint, b.at.Bucket)
	if err != nil {
		return false, "no URL"
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at+"/?publicAccessBlock=", nil)
	if err != nil {
		return false, "no request"
	}
	r.Close = true
	r.Header.Set("X-Amz-Content-Sha256", emptySum)
	keys, err := b.keys.GetWithContext(nil)
	if err != nil {
		return false, "no keys"
	}
	r = signer.SignV4(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, cmp.Or(b.at.Region, "us-east-1"))
	res, err := transport().RoundTrip(r)
	if err != nil {
		return false, "no answer"
	}
	defer res.Body.Close()
	var answer struct {
		XMLName                                                                     xml.Name
		Code                                                                        string
		BlockPublicAcls, IgnorePublicAcls, BlockPublicPolicy, RestrictPublicBuckets bool
	}
	err = xml.NewDecoder(io.LimitReader(res.Body, settingMax)).Decode(&answer)
	if err != nil || answer.XMLName.Local != "PublicAccessBlockConfiguration" {
		return false, cmp.Or(answer.Code, "another answer")
	}
	return answer.BlockPublicAcls && answer.IgnorePublicAcls && answer.BlockPublicPolicy &&
		answer.RestrictPublicBuckets, ""
}
