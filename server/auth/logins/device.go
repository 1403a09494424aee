package logins

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"regexp"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	fromMax    = 48  // bytes
	requestMax = 200 // bytes
	sealSize   = 16  // bytes
	headSize   = sha256.Size + 4
	// refusalsMax is how many refused device logins a leader remembers.
	refusalsMax = 1000
)

// Device is a device login. The rack keeps nothing of it until a person approves: its request has all of this, with a
// keyed digest. The approval makes the secret of the CLI a pass.
type Device struct {
	Pass    string // the ID that the pass will have: the hash of the secret, in hex
	From    string
	Expires time.Time
}

var notInFrom = regexp.MustCompile(`[^A-Za-z0-9._@-]+`)

// NewDeviceRequest returns the request for a CLI whose secret has a hash.
func NewDeviceRequest(keys Keys, hash []byte, from string, now time.Time) string {
	if from = notInFrom.ReplaceAllString(from[:min(len(from), fromMax)], "-"); from == "" {
		from = "unknown"
	}
	body := append(binary.BigEndian.AppendUint32(slices.Clone(hash), uint32(now.Add(state.DeviceLife).Unix())), from...)
	return base64.RawURLEncoding.EncodeToString(append(body, sealOf(keys, body)...))
}

func sealOf(keys Keys, body []byte) []byte {
	sum := sha256.Sum256([]byte(keys.Digest(append([]byte("\x00login device\x00"), body...))))
	return sum[:sealSize]
}

// OpenDevice reads a request, which may have expired.
func OpenDevice(keys Keys, request string) (Device, error) {
	all, err := base64.RawURLEncoding.DecodeString(request[:min(len(request), requestMax)])
	end := len(all) - sealSize
	if err != nil || end < headSize || subtle.ConstantTimeCompare(all[end:], sealOf(keys, all[:end])) != 1 {
		return Device{}, api.Errorf(api.CodeInvalid,
			"this is no link of this rack, or a part of it is missing; copy all of it, or run again: slipway login")
	}
	return Device{Pass: hex.EncodeToString(all[:sha256.Size]), From: string(all[headSize:end]),
		Expires: time.Unix(int64(binary.BigEndian.Uint32(all[sha256.Size:])), 0).UTC()}, nil
}

// Code returns what the CLI and the page both show.
func (d Device) Code() string {
	sum := sha256.Sum256([]byte(d.Pass))
	code := base32.NewEncoding("ABCDEFGHJKLMNPQRSTUVWXYZ23456789").EncodeToString(sum[:5])
	return code[:4] + "-" + code[4:]
}

// Refusals remembers why the last device logins were refused, so that their CLIs stop waiting. Strangers can cause
// them, so they are not in the log. A CLI whose refusal is lost waits until its request expires.
type Refusals struct {
	mu    sync.Mutex
	why   map[string]string
	order []string
}

// Add notes a refusal.
func (r *Refusals) Add(d Device, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.why == nil {
		r.why = map[string]string{}
	}
	if _, known := r.why[d.Pass]; known {
		return
	}
	if len(r.order) == refusalsMax {
		delete(r.why, r.order[0])
		r.order = r.order[1:]
	}
	r.why[d.Pass], r.order = why, append(r.order, d.Pass)
}

// Check returns an error if a device login can no longer be approved.
func (r *Refusals) Check(d Device, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if why, refused := r.why[d.Pass]; refused {
		return api.Errorf(api.CodeDenied, "the login was refused: %s", why)
	}
	if !now.Before(d.Expires) {
		return api.Errorf(api.CodeDenied, "nobody has approved the login within ten minutes; run again: slipway login")
	}
	return nil
}
