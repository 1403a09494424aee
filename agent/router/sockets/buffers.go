package sockets

import "sync"

const size = 32 << 10

var pool = sync.Pool{New: func() any { b := make([]byte, 0, size); return &b }}

// GetBuffer lends an empty buffer with a capacity of 32 KiB, until PutBuffer.
func GetBuffer() *[]byte { return pool.Get().(*[]byte) }

// PutBuffer takes a buffer back.
func PutBuffer(b *[]byte) { pool.Put(b) }
