package table

import "hash/maphash"

// Hashed is a map without an order; the zero value is empty. Its copies are independent, as those of a Table are.
//
// A search in a Table reads a dozen keys, and with thousands of records each of them has to be fetched from memory.
// This reads one or two. It has a fixed number of buckets, which is enough for the nodes of the largest rack.
type Hashed[V any] struct{ root *level[level[cell[V]]] }

// fanOut is the size of each of the two levels above the buckets.
const fanOut = 64

// level has the levels, or the buckets, below it.
type level[T any] struct {
	change uint64 // that may write to it
	below  [fanOut]*T
}

// cell is a record in a bucket, which is a list. It never changes.
type cell[V any] struct {
	hash  uint64
	key   string
	value V
	next  *cell[V]
}

// seed differs between replicas. That does no harm, because nobody can see the order of the records.
var seed = maphash.MakeSeed()

// own returns a level that the change may write to.
func (l *level[T]) own(change uint64) *level[T] {
	switch {
	case l == nil:
		return &level[T]{change: change}
	case l.change != change:
		return &level[T]{change, l.below}
	}
	return l
}

// without returns a bucket that lacks a key.
func (c *cell[V]) without(hash uint64, key string) *cell[V] {
	switch {
	case c == nil:
		return nil
	case c.hash == hash && c.key == key:
		return c.next
	}
	if rest := c.next.without(hash, key); rest != c.next {
		return &cell[V]{c.hash, c.key, c.value, rest}
	}
	return c
}

// Get returns the value of a key.
func (h Hashed[V]) Get(key string) (value V, ok bool) {
	hash := maphash.String(seed, key)
	if h.root == nil || h.root.below[hash%fanOut] == nil {
		return value, false
	}
	for c := h.root.below[hash%fanOut].below[hash/fanOut%fanOut]; c != nil; c = c.next {
		if c.hash == hash && c.key == key {
			return c.value, true
		}
	}
	return value, false
}

// bucket returns the bucket of a hash, which the change may replace.
func (h *Hashed[V]) bucket(change, hash uint64) **cell[V] {
	h.root = h.root.own(change)
	buckets := h.root.below[hash%fanOut].own(change)
	h.root.below[hash%fanOut] = buckets
	return &buckets.below[hash/fanOut%fanOut]
}

// Put sets a key for a change.
func (h *Hashed[V]) Put(change uint64, key string, v V) {
	hash := maphash.String(seed, key)
	b := h.bucket(change, hash)
	*b = &cell[V]{hash, key, v, (*b).without(hash, key)}
}

// Delete removes a key for a change.
func (h *Hashed[V]) Delete(change uint64, key string) {
	hash := maphash.String(seed, key)
	b := h.bucket(change, hash)
	*b = (*b).without(hash, key)
}

// Sum adds up a number of each value.
func (h Hashed[V]) Sum(of func(V) int) (sum int) {
	for i := 0; h.root != nil && i < fanOut*fanOut; i++ {
		if buckets := h.root.below[i/fanOut]; buckets != nil {
			for c := buckets.below[i%fanOut]; c != nil; c = c.next {
				sum += of(c.value)
			}
		}
	}
	return sum
}
