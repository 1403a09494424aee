package agent

import (
	"sync"
	"time"
)

// imageGrace is how long an image stays after its last use, however full the disk is. Its next process may be about to
// start: after a pull ahead, a crash or a reboot. It is shorter than space.Patience, so images go before any data does.
const imageGrace = 2 * time.Minute

// imagePins keeps images from being removed while they are pulled or used.
type imagePins struct {
	now     func() time.Time
	started time.Time // counts as the last use of images that were there before

	mu     sync.Mutex
	images map[string]imagePin
}

type imagePin struct {
	users    int
	released time.Time
	removal  chan struct{} // closed when the removal in progress has ended; nil for none
}

func newImagePins(now func() time.Time) *imagePins {
	return &imagePins{now: now, started: now(), images: map[string]imagePin{}}
}

// pin protects an image until release is called. It waits for a removal in progress, so the caller's pull comes after.
func (p *imagePins) pin(ref string) (release func()) {
	if removal := p.addUsers(ref, 1); removal != nil {
		<-removal
	}
	return func() { p.addUsers(ref, -1) }
}

func (p *imagePins) addUsers(ref string, n int) (removal <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pin := p.images[ref]
	pin.users += n
	pin.released = p.now()
	p.images[ref] = pin
	return pin.removal
}

// lastUse returns when an image was last used, and whether it may be removed.
func (p *imagePins) lastUse(ref string) (at time.Time, removable bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lastUseLocked(ref)
}

func (p *imagePins) lastUseLocked(ref string) (at time.Time, removable bool) {
	pin, known := p.images[ref]
	if !known {
		pin.released = p.started
	}
	return pin.released, pin.users == 0 && pin.removal == nil && p.now().Sub(pin.released) >= imageGrace
}

// beginRemoval reports whether an image may be removed. If so, new users wait until end is called.
func (p *imagePins) beginRemoval(ref string) (end func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, removable := p.lastUseLocked(ref); !removable {
		return nil, false
	}
	p.images[ref] = imagePin{removal: make(chan struct{})}
	return func() { p.endRemoval(ref) }, true
}

func (p *imagePins) endRemoval(ref string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pin := p.images[ref]
	close(pin.removal)
	pin.removal = nil
	p.images[ref] = pin
	if pin.users == 0 {
		delete(p.images, ref)
	}
}
