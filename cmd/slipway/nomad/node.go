package nomad

import (
	"fmt"
	"slices"
)

// node is a block, an attribute or an entry of a list. The methods accept nil, which is what the file does not have.
type node struct {
	name, label string
	line, end   int
	shape       shape
	value       string // of a scalar, as a marked text
	children    []*node

	taken   bool
	refusal *Remark  // wins over taken, and is about all children too
	changes []string // how the manifest differs, although it is taken
}

type shape int

const (
	scalar shape = iota
	list         // of scalars. A list of objects is several blocks
	block
	broken // it has no value, and a refusal that says why
)

// all returns the blocks with a name. They count as taken, but their children do not.
func (n *node) all(name string) (found []*node) {
	for _, child := range n.entries() {
		if child.name == name && child.shape == block {
			child.taken, found = true, append(found, child)
		}
	}
	return found
}

// block returns the first of all.
func (n *node) block(name string) *node {
	if child := n.get(name); child != nil && child.shape == block {
		return child.take()
	}
	return nil
}

// get returns the first child with a name, without taking it.
func (n *node) get(name string) *node {
	if i := slices.IndexFunc(n.entries(), func(child *node) bool { return child.name == name }); i >= 0 {
		return n.children[i]
	}
	return nil
}

func (n *node) entries() []*node {
	if n == nil || n.shape != block {
		return nil
	}
	return n.children
}

// items returns the entries of a list, or a scalar as the only one. Each must be taken.
func (n *node) items() []*node {
	switch {
	case n.is(scalar):
		return []*node{n}
	case n.is(list):
		return n.take().children
	}
	return nil
}

func (n *node) is(s shape) bool { return n != nil && n.shape == s }

func (n *node) take() *node {
	if n != nil {
		n.taken = true
	}
	return n
}

// leave reports a node as left out.
func (n *node) leave(format string, args ...any) {
	if n != nil && n.refusal == nil {
		n.refusal = &Remark{Kind: LeftOut, Why: fmt.Sprintf(format, args...)}
	}
}

// ignore reports a node that a rack does not need.
func (n *node) ignore(why string) {
	if n != nil && n.refusal == nil {
		n.refusal = &Remark{Kind: NoEffect, Why: why}
	}
}

// change takes a node, and says how the manifest differs.
func (n *node) change(format string, args ...any) {
	if n != nil {
		n.taken, n.changes = true, appendNew(n.changes, fmt.Sprintf(format, args...))
	}
}

// walk visits a node and all below it.
func (n *node) walk(visit func(*node)) {
	if n != nil {
		visit(n)
		for _, child := range n.children {
			child.walk(visit)
		}
	}
}

func appendNew[T comparable](all []T, one T) []T {
	if slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}
