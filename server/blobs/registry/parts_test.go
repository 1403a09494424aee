package registry

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// TestPartsThereAndBack: an image for several platforms has the same digest after it was taken apart and assembled
// elsewhere. With a wrong part it is not there.
func TestPartsThereAndBack(t *testing.T) {
	t.Parallel()
	from, to := newTestRegistry(t, nil), newTestRegistry(t, nil)
	index, err := random.Index(100, 2, 2)
	if err == nil {
		err = remote.WriteIndex(from.ref(t, "shop:web"), index, as("admin"))
	}
	if err != nil {
		t.Fatal(err)
	}
	digest := digestOf(t, index)
	parts, mediaType, err := from.Parts(t.Context(), "shop", digest)
	if err != nil || len(parts) != 2*(2+1+1)+1 {
		t.Fatalf("the parts are %v: %v", parts, err)
	}
	for _, wrong := range []string{parts[0].Digest, ""} {
		err := to.Assemble(t.Context(), "shop", digest, mediaType, func(digest string) (io.ReadCloser, error) {
			if digest == wrong {
				return io.NopCloser(strings.NewReader("something else")), nil
			}
			return from.OpenPart(Part{Digest: digest})
		})
		if whole := wrong == ""; (err == nil) != whole || to.Holds("shop", digest) != whole {
			t.Errorf("with the wrong part %q: %v", wrong, err)
		}
	}
}
