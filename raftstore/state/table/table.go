// Package table has the maps in which the replicated state keeps its records.
package table

import (
	"iter"
	"strings"

	"github.com/tidwall/btree"
)

// Table is a sorted map; the zero value is empty. Copies of a table are independent: the first write of a change copies
// the tree, which shares everything except the path that is written. Later writes of the same change go to that copy.
type Table[V any] struct{ tree *tree }

// tree is the same type for all tables. With a tree for each type of value, every package that uses the state compiled
// fifty B-trees, which was most of the time of a build.
type tree struct {
	records *btree.Map[string, any] // the values are of the type of the table
	change  uint64                  // that may write to it
}

// degree gives small pages, because each change copies those that it writes to: a third less memory for small changes
// than with 32, which is usual.
const degree = 8

func (t *tree) get(key string) (any, bool) {
	if t == nil {
		return nil, false
	}
	return t.records.Get(key)
}

// each calls see with the records whose keys have a prefix, until it returns false.
func (t *tree) each(prefix string, see func(key string, value any) bool) {
	if t == nil {
		return
	}
	t.records.Ascend(prefix, func(key string, value any) bool {
		return strings.HasPrefix(key, prefix) && see(key, value)
	})
}

// own returns a tree that the change may write to.
func (t *tree) own(change uint64) *tree {
	switch {
	case t == nil:
		return &tree{btree.NewMap[string, any](degree), change}
	case t.change != change:
		return &tree{t.records.Copy(), change}
	}
	return t
}

// Get returns the value of a key.
func (t Table[V]) Get(key string) (V, bool) {
	value, ok := t.tree.get(key)
	if !ok {
		var none V
		return none, false
	}
	return value.(V), true
}

// All iterates over the records whose keys have a prefix.
func (t Table[V]) All(prefix string) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		t.tree.each(prefix, func(key string, value any) bool { return yield(key, value.(V)) })
	}
}

// Values iterates over the values whose keys have a prefix.
func (t Table[V]) Values(prefix string) iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, v := range t.All(prefix) {
			if !yield(v) {
				return
			}
		}
	}
}

// Len returns the number of records.
func (t Table[V]) Len() int {
	if t.tree == nil {
		return 0
	}
	return t.tree.records.Len()
}

// Keys returns all keys, in order.
func (t Table[V]) Keys() (keys []string) {
	t.tree.each("", func(key string, _ any) bool {
		keys = append(keys, key)
		return true
	})
	return keys
}

// First returns the value of the lowest key.
func (t Table[V]) First() (first V, ok bool) {
	if t.Len() == 0 {
		return first, false
	}
	_, value, _ := t.tree.records.Min()
	return value.(V), true
}

// Put sets a key for a change.
func (t *Table[V]) Put(change uint64, key string, v V) {
	t.tree = t.tree.own(change)
	t.tree.records.Set(key, v)
}

// Delete removes a key for a change.
func (t *Table[V]) Delete(change uint64, key string) {
	t.tree = t.tree.own(change)
	t.tree.records.Delete(key)
}

// Joined iterates over an index and yields the records that its values refer to.
func Joined[V any](index Table[string], prefix string, t Table[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for id := range index.Values(prefix) {
			if v, ok := t.Get(id); ok && !yield(v) {
				return
			}
		}
	}
}
