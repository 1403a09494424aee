package kms

import (
	"bytes"
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
)

// newCloud returns a cloud, and sets the credentials for it in the environment.
func newCloud(t *testing.T) *awsfake.Cloud {
	awsfake.SetEnvironment(t.Setenv)
	return awsfake.New(time.Now)
}

// TestWrap: a key comes back with one call, for its rack only, and whoever has no setting gets it too.
func TestWrap(t *testing.T) {
	cloud := newCloud(t)
	arn := cloud.CreateKey("alias/slipway")
	for _, name := range []string{arn, "alias/slipway", strings.Replace(arn, arn[strings.Index(arn, "key/"):], "alias/slipway", 1)} {
		w := &Wrapper{Key: name, Client: cloud.Client()}
		if err := w.Check(t.Context()); err != nil {
			t.Fatal(err)
		}
		key, about, err := w.Wrap(t.Context(), "r1")
		if err != nil || len(key) != 32 || !strings.Contains(string(about), arn) || bytes.Contains(about, key) {
			t.Fatalf("%s: %d bytes, %s, %v", name, len(key), about, err)
		}
		for _, by := range []*Wrapper{w, {Client: cloud.Client()}} {
			before := cloud.Calls()["kms:Decrypt"]
			again, current, err := by.Unwrap(t.Context(), "r1", about)
			if err != nil || !current || !bytes.Equal(again, key) || cloud.Calls()["kms:Decrypt"] != before+1 {
				t.Errorf("%q unwraps %s: %v, current %v, %d calls", by.Key, about, err, current, cloud.Calls()["kms:Decrypt"]-before)
			}
		}
		if _, _, err := w.Unwrap(t.Context(), "r2", about); err == nil || !strings.Contains(err.Error(), "for another rack") {
			t.Errorf("%s: for another rack: %v", name, err)
		}
	}
	if got := cloud.Calls(); len(got) != 2 || got["kms:GenerateDataKey"] != 3 {
		t.Errorf("other rights than documented were needed: %v", got)
	}
}

// TestAnotherKey: if the setting names another key, or its alias leads to another one, the old key still opens what it
// has encrypted, and the caller learns that it is not the wanted one.
func TestAnotherKey(t *testing.T) {
	cloud := newCloud(t)
	cloud.CreateKey("alias/slipway")
	w := &Wrapper{Key: "alias/slipway", Client: cloud.Client()}
	key, about, err := w.Wrap(t.Context(), "r1")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{cloud.CreateKey("alias/slipway"), "alias/slipway", "alias/missing"} {
		w.Key = name
		if again, current, err := w.Unwrap(t.Context(), "r1", about); err != nil || current || !bytes.Equal(again, key) {
			t.Errorf("with %s: current %v, %v", name, current, err)
		}
	}
}

// TestProblems: each error says what is wrong, with the ID of the request, and what to do. Its code says whether it
// helps to wait.
func TestProblems(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*awsfake.Key)
		fault  awsfake.Fault
		code   api.Code
		says   []string
	}{
		"disabled": {change: func(k *awsfake.Key) { k.State = awsfake.Disabled }, code: api.CodeDenied,
			says: []string{"DisabledException", "enable the key", "(request request-"}},
		"about to be deleted": {change: func(k *awsfake.Key) { k.State = awsfake.PendingDeletion }, code: api.CodeDenied,
			says: []string{"is pending deletion; ", "cancel that", "(request request-"}},
		"another context": {change: func(k *awsfake.Key) { k.Context = map[string]string{"slipway:rack": "r9"} }, code: api.CodeDenied,
			says: []string{"is not authorized to perform: kms:Decrypt", "allow kms:Decrypt and kms:GenerateDataKey", "(request request-"}},
		"denied": {fault: awsfake.Denied, code: api.CodeDenied,
			says: []string{"AccessDeniedException", "allow kms:Decrypt", "(request request-"}},
		"expired": {fault: awsfake.Expired, code: api.CodeDenied,
			says: []string{"ExpiredTokenException", "other credentials", "(request request-"}},
		"throttled": {fault: awsfake.Throttle, code: api.CodeUnavailable,
			says: []string{"ThrottlingException: Rate exceeded (request request-"}},
		"no answer": {fault: awsfake.Lost, code: api.CodeUnavailable,
			says: []string{"does not answer (connection reset by peer)", "reaches https://kms.eu-west-1.amazonaws.com"}},
	} {
		t.Run(name, func(t *testing.T) {
			cloud := newCloud(t)
			virtual.Test(t, func(t *testing.T) { // repeated calls wait
				w := &Wrapper{Key: cloud.CreateKey(""), Client: cloud.Client()}
				_, about, err := w.Wrap(t.Context(), "r1")
				if err != nil {
					t.Fatal(err)
				}
				if c.change != nil {
					cloud.ChangeKey(w.Key, c.change)
				}
				cloud.SetFault(func(string) awsfake.Fault { return c.fault })
				_, _, err = w.Unwrap(t.Context(), "r1", about)
				t.Log(err)
				checkError(t, err, c.code, c.says...)
			})
		})
	}
}

func checkError(t *testing.T, err error, code api.Code, says ...string) {
	t.Helper()
	if api.CodeOf(err) != code {
		t.Errorf("the code is %q, want %q", api.CodeOf(err), code)
	}
	for _, part := range says {
		if err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%v does not say %q", err, part)
		}
	}
}

// TestSettings: wrong settings are refused, most of them before anybody is asked.
func TestSettings(t *testing.T) {
	cloud := newCloud(t)
	for _, key := range []string{"slipway", "alias/", "arn:aws:s3:::bucket", "arn:aws:kms:eu-west-1:123456789012:grant/1",
		"arn:aws:kms:example.com/:123456789012:key/1"} {
		checkError(t, (&Wrapper{Key: key, Client: cloud.Client()}).Check(t.Context()), api.CodeInvalid, "--kms-key", key)
	}
	w := &Wrapper{Key: "arn:aws:kms:eu-west-2:123456789012:key/1", Client: cloud.Client()}
	_, _, err := w.Wrap(t.Context(), "r1")
	checkError(t, err, api.CodeDenied, "Invalid arn eu-west-2", "correct --kms-key")

	w = &Wrapper{Key: "alias/slipway", Client: cloud.Client()}
	t.Setenv("AWS_REGION", "")
	checkError(t, w.Check(t.Context()), api.CodeInvalid, "set AWS_REGION", "arn:aws:kms:REGION:ACCOUNT:alias/slipway")
	t.Setenv("AWS_REGION", awsfake.Region)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	_, _, err = w.Wrap(t.Context(), "r1")
	checkError(t, err, api.CodeUnavailable, "no credentials for KMS", "give its machine a role")
	_, _, err = w.Unwrap(t.Context(), "r1", json.RawMessage(`{}`))
	checkError(t, err, api.CodeConflict, "does not name the KMS key")
	if got := cloud.Calls(); !maps.Equal(got, map[string]int{}) {
		t.Errorf("calls %v", got)
	}
}
