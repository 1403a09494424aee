package client

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/mod/semver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
)

// levelConn states the client's level on every call, and refuses to use a rack that is too old. Such a rack would
// ignore the parts of a request that it does not know.
type levelConn struct {
	conn grpc.ClientConnInterface
	// accepted is set once the rack needs no more checks.
	accepted atomic.Bool
}

// forAnyRack are the calls that work with a rack of any age, so that users can inspect it, back it up and upgrade it.
var forAnyRack = []string{
	pb.Control_GetRack_FullMethodName, pb.Control_GetCaller_FullMethodName, pb.Control_ListServers_FullMethodName,
	pb.Control_ListNodes_FullMethodName, pb.Control_GetNode_FullMethodName, pb.Control_Backup_FullMethodName,
	pb.Control_PlanUpgrade_FullMethodName, pb.Control_FinishUpgrade_FullMethodName,
}

// writeRequest is the request of a call that changes the rack.
type writeRequest interface{ GetRequestId() string }

// Invoke implements grpc.ClientConnInterface. A write waits for the check. A read is checked afterwards, because its
// reply usually states the rack's level, which saves a call.
func (c *levelConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	_, writes := args.(writeRequest)
	if writes {
		if err := c.check(ctx, method); err != nil {
			return err
		}
	}
	err := c.invoke(ctx, method, args, reply, opts...)
	if code := status.Code(err); !writes && code != codes.Unavailable && code != codes.Unauthenticated {
		if old := c.check(ctx, method); status.Code(old) == codes.FailedPrecondition {
			return old
		}
	}
	return err
}

// NewStream implements grpc.ClientConnInterface.
func (c *levelConn) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	if err := c.check(ctx, method); err != nil {
		return nil, err
	}
	return c.conn.NewStream(withLevel(ctx), desc, method, opts...)
}

func withLevel(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, pb.LevelKey, api.CurrentLevel.String())
}

// invoke makes a call, and accepts the rack if the reply states a level that is new enough.
func (c *levelConn) invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	var header metadata.MD
	err := c.conn.Invoke(withLevel(ctx), method, args, reply, append(opts, grpc.Header(&header))...)
	if level, stated := pb.StatedLevel(header); stated && !level.TooOld() {
		c.accepted.Store(true)
	}
	return err
}

// check asks for the rack's version, unless the rack was accepted. It returns an error if the rack is too old for a
// method, or cannot be reached. If the rack refuses to answer, the call itself will tell the caller why.
func (c *levelConn) check(ctx context.Context, method string) error {
	if c.accepted.Load() || slices.Contains(forAnyRack, method) {
		return nil
	}
	var reply pb.Document
	err := c.invoke(ctx, pb.Control_GetRack_FullMethodName, &pb.GetRackRequest{}, &reply)
	if status.Code(err) == codes.Unavailable {
		return err
	}
	rack, err := one[api.RackInfo](&reply, err)
	if err != nil {
		return nil
	}
	if isTooOld(rack.Version) {
		return pb.Error(api.Errorf(api.CodeConflict, "the rack runs slipway %s, and this client needs %s or newer; "+
			"use the CLI of the rack's version, or upgrade the rack: slipway rack upgrade", rack.Version, api.OldestVersion))
	}
	c.accepted.Store(true)
	return nil
}

// needLevel returns an error if the rack is below a level, and would therefore ignore the request to do something.
func (c *Client) needLevel(ctx context.Context, least api.Level, something string) error {
	var header metadata.MD
	rack, err := one[api.RackInfo](c.rpc.GetRack(ctx, &pb.GetRackRequest{}, grpc.Header(&header)))
	if level, _ := pb.StatedLevel(header); err != nil || level >= least {
		return err
	}
	return api.Errorf(api.CodeConflict, "the rack runs slipway %s, which cannot %s; upgrade it: slipway rack upgrade",
		rack.Version, something)
}

// isTooOld reports whether a version belongs to a release before the oldest one that this client works with.
// Development builds have no version number, and are accepted.
func isTooOld(version string) bool {
	release := semver.MajorMinor("v" + strings.TrimPrefix(version, "v"))
	return release != "" && semver.Compare(release, "v"+api.OldestVersion) < 0
}
