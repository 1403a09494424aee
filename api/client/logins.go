package client

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Logins describes the login provider, the rules, and the people who have logged in.
func (c *Client) Logins(ctx context.Context) (api.LoginSettings, error) {
	return one[api.LoginSettings](c.rpc.GetLogins(ctx, &pb.GetLoginsRequest{}))
}

// PutLoginProvider sets the provider through which people log in, and returns it with its defaults.
func (c *Client) PutLoginProvider(ctx context.Context, p api.LoginProvider, secret string) (api.LoginProvider, error) {
	return one[api.LoginProvider](c.rpc.PutLoginProvider(ctx,
		&pb.PutLoginProviderRequest{Provider: pb.Marshal(p), ClientSecret: secret, RequestId: requestID()}))
}

// RemoveLoginProvider removes the provider, and ends the logins of all people.
func (c *Client) RemoveLoginProvider(ctx context.Context) error {
	return done(c.rpc.RemoveLoginProvider(ctx, &pb.RemoveLoginProviderRequest{RequestId: requestID()}))
}

// PutLoginRule adds or replaces a rule, and returns it with its defaults.
func (c *Client) PutLoginRule(ctx context.Context, r api.LoginRule) (api.LoginRule, error) {
	return one[api.LoginRule](c.rpc.PutLoginRule(ctx,
		&pb.PutLoginRuleRequest{Rule: pb.Marshal(r), RequestId: requestID()}))
}

// RemoveLoginRule removes a rule, and with it the rights that it has given.
func (c *Client) RemoveLoginRule(ctx context.Context, name string) error {
	return done(c.rpc.RemoveLoginRule(ctx, &pb.LoginNameRequest{Name: name, RequestId: requestID()}))
}

// RemovePerson ends the logins of a person, and refuses new ones.
func (c *Client) RemovePerson(ctx context.Context, name string) error {
	return done(c.rpc.RemovePerson(ctx, &pb.LoginNameRequest{Name: name, RequestId: requestID()}))
}

// AdmitPerson lets a person who was removed log in again.
func (c *Client) AdmitPerson(ctx context.Context, name string) error {
	return done(c.rpc.AdmitPerson(ctx, &pb.LoginNameRequest{Name: name, RequestId: requestID()}))
}

// LoginProvider returns the issuer and the console of the provider, or an error with the code not_found. This call and
// those below need no token.
func (c *Client) LoginProvider(ctx context.Context) (api.LoginProvider, error) {
	return one[api.LoginProvider](c.rpc.GetLoginProvider(ctx, &pb.GetLoginProviderRequest{}))
}

// Login is a token that a person or a job has got by logging in.
type Login struct {
	Token  api.Token
	Secret string
}

func loginOf(r *pb.LoginReply, err error) (Login, error) {
	if err != nil {
		return Login{}, pb.FromError(err)
	}
	t, err := pb.Unmarshal[api.Token](r.GetToken())
	return Login{Token: t, Secret: r.GetSecret()}, err
}

// BeginLogin returns the page of the provider. seed is random, and only the browser that goes there may have it.
// device is the request of the device login that the person approves, or "" to sign the browser in.
func (c *Client) BeginLogin(ctx context.Context, seed, device string) (string, error) {
	r, err := c.rpc.BeginLogin(ctx, &pb.BeginLoginRequest{Seed: seed, Device: device})
	return r.GetUrl(), pb.FromError(err)
}

// FinishLogin takes the arguments of BeginLogin, and the parameters with which the browser has come back. The result
// has no secret if the login is that of a device.
func (c *Client) FinishLogin(ctx context.Context, seed, device, state, code string) (Login, error) {
	return loginOf(c.rpc.FinishLogin(ctx,
		&pb.FinishLoginRequest{Begun: &pb.BeginLoginRequest{Seed: seed, Device: device}, State: state, Code: code}))
}

// BeginDeviceLogin begins a login that a person approves in a browser. from names the user and the computer.
func (c *Client) BeginDeviceLogin(ctx context.Context, from string) (api.DeviceLogin, error) {
	return one[api.DeviceLogin](c.rpc.BeginDeviceLogin(ctx, &pb.BeginDeviceLoginRequest{From: from}))
}

// DeviceLogin describes a device login. The error has the code denied if it was refused or has expired.
func (c *Client) DeviceLogin(ctx context.Context, request string) (api.DeviceLogin, error) {
	return one[api.DeviceLogin](c.rpc.GetDeviceLogin(ctx, &pb.DeviceLoginRequest{Request: request}))
}

// DenyDeviceLogin refuses a device login.
func (c *Client) DenyDeviceLogin(ctx context.Context, request string) error {
	return done(c.rpc.DenyDeviceLogin(ctx, &pb.DeviceLoginRequest{Request: request}))
}

// LogInJob exchanges the ID token of a CI job for a short token. Another call by the same job extends it.
func (c *Client) LogInJob(ctx context.Context, idToken string) (Login, error) {
	return loginOf(c.rpc.LogInJob(ctx, &pb.LogInJobRequest{IdToken: idToken}))
}

// BlockPerson is RemovePerson for an e-mail address that may never have logged in.
func (c *Client) BlockPerson(ctx context.Context, address string) error {
	return done(c.rpc.RemovePerson(ctx, &pb.LoginNameRequest{Name: address, Block: true, RequestId: requestID()}))
}
