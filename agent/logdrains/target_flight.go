package logdrains

import "time"

const (
	// heldMax is how much a receiver may have read and not written yet when it ends, in bytes. rsyslog reads 128 KiB at
	// once.
	heldMax = 256 << 10
	// heldFor is how long a receiver may need for what has reached it, while it takes more.
	heldFor = 10 * time.Second
	// pollGapMax is the longest time between two polls that counts. During a longer one, the receiver took nothing.
	pollGapMax = time.Second
	// frameMax is the size from which the next line has a frame of its own, in bytes.
	frameMax = 4 << 10
)

// flight has the lines that were sent over a connection and may not have arrived: syslog has no receipts. A line has
// arrived when the other machine has acknowledged it, and the receiver had enough time for it, or took enough others
// after it. So what is sent again after a connection has ended does not grow with the number of ends before.
type flight struct {
	frames  []frame // oldest first
	lines   int     // in all frames
	end     uint64  // of the newest frame
	written uint64  // what the kernel has taken
	// reached is what has reached the other machine. It belongs to the first frames, as many as landed says.
	reached uint64
	landed  int

	polled time.Time
	clock  time.Duration // it stands still while the receiver takes nothing
}

// frame is one line or a few short ones in a stream of bytes.
type frame struct {
	size, lines int
	end         uint64
	at          time.Duration // when it had reached the other machine
}

// add adds a line that is about to be written.
func (f *flight) add(size int) {
	f.end += uint64(size)
	f.lines++
	if n := len(f.frames); n > f.landed && f.frames[n-1].size < frameMax {
		last := &f.frames[n-1]
		last.size, last.lines, last.end = last.size+size, last.lines+1, f.end
		return
	}
	f.frames = append(f.frames, frame{size: size, lines: 1, end: f.end})
}

// settle forgets the lines that have arrived. pending is how many bytes have not reached the other machine, and held
// how many of the others the receiver may not have dealt with.
func (f *flight) settle(now time.Time, pending, held uint64) {
	reached := f.written - min(pending, f.written)
	if pending == 0 || reached > f.reached {
		f.clock += min(now.Sub(f.polled), pollGapMax)
	}
	f.polled, f.reached = now, reached
	for ; f.landed < len(f.frames) && f.frames[f.landed].end <= reached; f.landed++ {
		f.frames[f.landed].at = f.clock
	}
	n := 0
	for n < f.landed && (f.frames[n].end+held <= reached || f.clock-f.frames[n].at >= heldFor) {
		f.lines -= f.frames[n].lines
		n++
	}
	f.frames, f.landed = f.frames[n:], f.landed-n
}
