package tunnels

import "testing"

func TestFrames(t *testing.T) {
	t.Parallel()
	stream := []byte{0x81, 0x02, 'h', 'i', 0x82, 0x7e, 0x01, 0x00}
	stream = append(stream, make([]byte, 256)...)
	stream = append(stream, 0x81, 0x81, 1, 2, 3, 4, 'x')
	stream = append(stream, 0x82, 0x7f, 0, 0, 0, 0, 0, 0, 0, 3, 1, 2, 3, 0x89, 0x00)
	whole := map[int]bool{4: true, 4 + 260: true, 4 + 260 + 7: true, 4 + 260 + 7 + 13: true, len(stream): true}
	for _, step := range []int{1, 3, len(stream)} {
		f := newFrames("WebSocket")
		for i := 0; i < len(stream); i += step {
			end := min(i+step, len(stream))
			f.track(stream[i:end])
			if f.atBoundary() != whole[end] {
				t.Errorf("step %d: after %d bytes between=%v", step, end, f.atBoundary())
			}
		}
	}
	if newFrames("other").atBoundary() {
		t.Error("frames of another protocol were followed")
	}
}
