// Package buffers gives gRPC more sizes of buffers, in every program that imports it.
//
// gRPC has none between 32 KiB and 1 MiB. So each message with 50 assignments would clear a whole MiB and hold it until
// it is sent, and a leader sends thousands of them at once. The sizes can be changed only for the whole program, while
// it starts.
package buffers

import (
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/mem"
)

func init() {
	pool, err := mem.NewBinaryTieredBufferPool(8, 12, 14, 15, 16, 17, 18, 19, 20) // powers of two
	if err != nil {
		panic(err) // cannot happen: the sizes are constants
	}
	experimental.SetDefaultBufferPool(pool)
}
