package mailbox

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"slipway/api"
)

// Box is a directory with a file for each mail, whose name is its number.
type Box struct{ Dir string }

// A box keeps the newest mails, up to these limits.
const (
	keptMax      = 500
	keptBytesMax = 200 << 20
)

func (b Box) path(number int) string { return filepath.Join(b.Dir, strconv.Itoa(number)) }

// numbers returns those of the mails, the newest first.
func (b Box) numbers() (all []int, err error) {
	entries, err := os.ReadDir(b.Dir)
	for _, e := range entries {
		if number, err := strconv.Atoi(e.Name()); err == nil {
			all = append(all, number)
		}
	}
	slices.Sort(all)
	slices.Reverse(all)
	return all, err
}

// add makes a file the newest mail, and deletes those for which there is no room.
func (b Box) add(file string) (number int, err error) {
	older, err := b.numbers()
	if err != nil {
		return 0, err
	}
	number = 1
	if len(older) > 0 {
		number = older[0] + 1
	}
	if err := os.Rename(file, b.path(number)); err != nil {
		return 0, err
	}
	var size int64
	for i, n := range append([]int{number}, older...) {
		if info, err := os.Stat(b.path(n)); err == nil {
			size += info.Size()
		}
		if i >= keptMax || size > keptBytesMax {
			_ = os.Remove(b.path(n)) // the next mail tries again
		}
	}
	return number, nil
}

// open calls use with a mail, and with what its file tells of it.
func (b Box) open(number int, use func(io.Reader, api.Mail) error) error {
	file, err := os.Open(b.path(number))
	if errors.Is(err, fs.ErrNotExist) {
		return api.Errorf(api.CodeNotFound, "the mailbox has no mail %d; it keeps the last %d, until it restarts", number, keptMax)
	} else if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return use(file, api.Mail{Number: number, Received: info.ModTime().UTC(), Size: api.Bytes(info.Size())})
}

// each calls use with each mail that is still there, the newest first.
func (b Box) each(use func(io.Reader, api.Mail) error) error {
	numbers, err := b.numbers()
	for _, number := range numbers {
		if err := b.open(number, use); err != nil && api.CodeOf(err) != api.CodeNotFound {
			return err
		}
	}
	return err
}

// List returns the mails without their texts, the newest first.
func (b Box) List() ([]api.Mail, error) {
	all := []api.Mail{}
	err := b.each(func(r io.Reader, m api.Mail) error {
		readHead(r, &m)
		all = append(all, m)
		return nil
	})
	return all, err
}

// Mail returns a mail with its text.
func (b Box) Mail(number int) (out api.Mail, err error) {
	err = b.open(number, func(r io.Reader, m api.Mail) error {
		out = m
		readParts(readHead(r, &out), &out)
		return nil
	})
	return out, err
}

// WriteList writes List as JSON.
func (b Box) WriteList(w io.Writer) error {
	all, err := b.List()
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(all)
}

// WriteMail writes Mail as JSON.
func (b Box) WriteMail(w io.Writer, number int) error {
	m, err := b.Mail(number)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(m)
}

// Export writes all mails as they were sent, in the format mboxrd.
func (b Box) Export(w io.Writer) error {
	out := bufio.NewWriter(w)
	err := b.each(func(r io.Reader, m api.Mail) error {
		fmt.Fprintf(out, "From mailbox %s\n", m.Received.Format(time.ANSIC))
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, 2*mailMax)
		for lines.Scan() {
			if bytes.HasPrefix(bytes.TrimLeft(lines.Bytes(), ">"), []byte("From ")) {
				out.WriteByte('>')
			}
			out.Write(lines.Bytes())
			out.WriteByte('\n')
		}
		out.WriteByte('\n')
		return lines.Err()
	})
	return errors.Join(err, out.Flush())
}
