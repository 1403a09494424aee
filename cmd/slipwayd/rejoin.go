package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/internal/damage"
	"slipway/internal/durable"
)

// idFile has the node's ID, in case its certificate and its store are damaged together. As a new node, the machine
// would not get its volumes back.
const idFile = "node/id"

var idLine = regexp.MustCompile(`^[a-zA-Z0-9-]+\n$`)

// notedID returns the ID in idFile; "" if there is no valid one.
func (m *member) notedID() api.NodeID {
	text, _ := os.ReadFile(m.paths.data(idFile))
	return api.NodeID(strings.TrimSpace(string(idLine.Find(text))))
}

func (m *member) noteID() {
	id, file := m.identity.Name().ID, m.paths.data(idFile)
	if m.notedID() == api.NodeID(id) {
		return
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), durable.WriteFile(file, []byte(id+"\n"))); err != nil {
		m.log.Warn("ID of this node not noted", "err", err)
	}
}

// canRejoin reports whether the node has a way to get a certificate without a valid one.
func (m *member) canRejoin() bool { return m.paths.hasServer() || m.hasToken() }

func (m *member) hasToken() bool { return len(m.joining.servers) > 0 && m.joining.token != "" }

// rejoin makes one attempt to store a new certificate for a node of the rack: from the server on its machine, or else
// with the join token and the node's secret.
func (m *member) rejoin(ctx context.Context, id api.NodeID) error {
	var local error
	if m.paths.hasServer() {
		if local = m.paths.localServer().Reissue(ctx, m.dir, id, m.hosts); local == nil || !m.hasToken() {
			return local
		}
	}
	if err := m.join(ctx, id); err != nil {
		return errors.Join(local, err)
	}
	return nil
}

// replaceIdentity gets a certificate for a node that starts without one that can be read.
func (m *member) replaceIdentity(ctx context.Context, id api.NodeID) error {
	if !m.canRejoin() {
		return api.Errorf(api.CodeInvalid, "this machine is node %s, and has no certificate for it; "+
			"use --join HOST:PORT and --token-file FILE: it keeps its ID and its volumes", id)
	}
	if err := damage.SetAside(filepath.Join(m.dir, machine.IdentityFile)); err != nil {
		return err
	}
	if err := m.retry(ctx, func() error { return m.rejoin(ctx, id) }); err != nil {
		return err
	}
	m.repairs.Add("the node's identity in %s was missing or damaged, so it got a new certificate", m.dir)
	return nil
}

// replaceInvalid replaces a certificate that has expired or is not valid yet, while the agent runs.
func (m *member) replaceInvalid(ctx context.Context) error {
	from, until := m.identity.Life()
	if err := m.rejoin(ctx, api.NodeID(m.identity.Name().ID)); err != nil {
		return err
	}
	if err := m.identity.Reload(); err != nil {
		return err
	}
	if !m.identity.Valid(time.Now()) {
		return nil // this machine's clock is wrong, which KeepFresh reports
	}
	m.repairs.Add("the node's certificate was only valid from %s to %s, so it got a new one",
		from.UTC().Format(time.DateTime), until.UTC().Format(time.DateTime))
	return m.conn.Redial(true)
}

// restoreRack gets the rack's name and servers again, if the node has lost them.
func (m *member) restoreRack(ctx context.Context) error {
	_, err := machine.LoadRack(m.dir)
	switch {
	case api.CodeOf(err) != api.CodeNotFound:
		return err
	case !m.canRejoin():
		return api.Errorf(api.CodeInvalid, "%w; use --join HOST:PORT and --token-file FILE: "+
			"the node keeps its ID and its volumes", err)
	case !m.paths.hasServer():
		return m.retry(ctx, func() error { return m.join(ctx, api.NodeID(m.identity.Name().ID)) })
	}
	return m.retry(ctx, func() error {
		rack, err := machine.LoadRack(m.paths.localServer().Dir)
		if err != nil { // the server writes the file when it is ready
			return api.Errorf(api.CodeUnavailable, "%w", err)
		}
		return rack.Keep(m.dir)
	})
}
