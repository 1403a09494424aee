// Package redis stands in for the client of Redis. The registry library uses it only if its configuration has the
// address of a Redis, and that of server/blobs/registry has none.
package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"time"
)

// Nil is the error for a key that is missing.
var Nil = errors.New("no such key")

// UniversalOptions has the fields that the registry library fills.
type UniversalOptions struct {
	Addrs                                                  []string
	ClientName, MasterName, IdentitySuffix                 string
	Username, Password, SentinelUsername, SentinelPassword string

	DB, Protocol, MaxRetries, MaxRedirects               int
	PoolSize, MinIdleConns, MaxIdleConns, MaxActiveConns int

	DialTimeout, ReadTimeout, WriteTimeout, PoolTimeout                time.Duration
	MinRetryBackoff, MaxRetryBackoff, ConnMaxIdleTime, ConnMaxLifetime time.Duration

	ContextTimeoutEnabled, PoolFIFO, DisableIdentity, UnstableResp3 bool
	ReadOnly, RouteByLatency, RouteRandomly                         bool

	TLSConfig *tls.Config
	OnConnect func(context.Context, *Conn) error
}

// NewUniversalClient panics, as the registry library does for other faults of its configuration.
func NewUniversalClient(*UniversalOptions) UniversalClient {
	panic("this program has no client of Redis; see internal/unused")
}

// UniversalClient has the methods that the registry library mentions. Nothing implements it.
type UniversalClient interface {
	Ping(context.Context) answer[string]
	Del(context.Context, string) answer[int64]
	HDel(context.Context, string, ...string) answer[int64]
	HGet(context.Context, string, string) answer[string]
	HMGet(context.Context, string, ...string) answer[[]any]
	HMSet(context.Context, string, ...any) answer[bool]
	HSet(context.Context, string, ...any) answer[int64]
	HSetNX(context.Context, string, string, any) answer[bool]
	SAdd(context.Context, string, ...any) answer[int64]
	SIsMember(context.Context, string, any) answer[bool]
	SRem(context.Context, string, ...any) answer[int64]
	TxPipeline() UniversalClient
	Exec(context.Context) (any, error)
	PoolStats() struct{ TotalConns, IdleConns uint32 }
}

// Conn is one connection.
type Conn struct{ UniversalClient }

type answer[T any] interface {
	Result() (T, error)
	Val() T
	Err() error
}
