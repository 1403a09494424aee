package buffers

import (
	"testing"

	"google.golang.org/grpc/mem"
)

func TestBuffersFitTheirMessages(t *testing.T) {
	for size := 16<<10 + 1; size < 1<<20; size += size / 3 {
		if b := mem.DefaultBufferPool().Get(size); cap(*b) > 2*size {
			t.Errorf("a message of %d bytes gets %d", size, cap(*b))
		}
	}
}
