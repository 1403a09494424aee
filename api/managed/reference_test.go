package managed

import (
	"strings"
	"testing"
)

// TestReferences: a reference names a parameter or a secret, its region, and whose it is.
func TestReferences(t *testing.T) {
	const arn = "arn:aws:secretsmanager:eu-west-2:123456789012:secret:"
	long := strings.Repeat("x", secretMax)
	for text, want := range map[string]struct {
		Reference
		region string
		owned  bool
	}{
		"@ssm:/slipway/shop/password":            {Reference{Name: "/slipway/shop/password"}, "", true},
		"@ssm:/slipway/shopping/password":        {Reference{Name: "/slipway/shopping/password"}, "", false},
		"@ssm:password":                          {Reference{Name: "password"}, "", false},
		"@secret:slipway/shop/db":                {Reference{Secret: true, Name: "slipway/shop/db"}, "", true},
		"@secret:prod/db#user name":              {Reference{Secret: true, Name: "prod/db", Field: "user name"}, "", false},
		"@secret:" + arn + "slipway/shop/db-a#b": {Reference{Secret: true, Name: arn + "slipway/shop/db-a", Field: "b"}, "eu-west-2", true},
		"@secret:" + arn + long:                  {Reference{Secret: true, Name: arn + long}, "eu-west-2", false},
		"@secret:" + arn + "prod/db-AbCdEf":      {Reference{Secret: true, Name: arn + "prod/db-AbCdEf"}, "eu-west-2", false},
	} {
		got, err := ReadReference(text)
		if err != nil || got != want.Reference || got.Region() != want.region || got.In("slipway/shop/") != want.owned || !IsReference(text) {
			t.Errorf("%s: %+v in %q, %v, owned %v", text, got, got.Region(), err, got.In("slipway/shop/"))
		}
	}
	for _, bad := range []string{"@ssm:", "@ssm:/", "@ssm:a/b", "@ssm:/a b", "@ssm:/a:3", "@secret:", "@secret:db#", "@secret:a b",
		"@secret:arn:aws:s3:::bucket", "@secret:x" + long, "@secret:" + arn + "x" + long, "text", "@other:x"} {
		if got, err := ReadReference(bad); err == nil {
			t.Errorf("%s is %+v", bad, got)
		}
	}
	if IsReference("@me") || IsReference("a@ssm:/b") {
		t.Error("a plain value counts as a reference")
	}
}
