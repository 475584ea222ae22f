package sso

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/korvet-io/korvet/internal/security/oauth"
	"github.com/korvet-io/korvet/internal/security/users"
)

// person is whom a response of the token endpoint is about.
type person struct {
	name    string
	account users.Account
	nonce   string // of the ID token
}

// identify reads a response of the token endpoint. A users.Refusal means that the provider has answered, with claims that
// admit nobody.
func (p *Provider) identify(ctx context.Context, d *discovery, token *oauth2.Token) (person, error) {
	claims, nonce, err := p.readClaims(ctx, d, token)
	if err != nil {
		return person{}, err
	}

	name, _ := claims.Find(p.opt.UserClaim).(string)
	if name == "" {
		return person{}, users.Refusal(fmt.Sprintf("the provider has sent no claim %s: let it send one, "+
			"or set korvet.console.oidc.user-claim", p.opt.UserClaim))
	}
	// Amazon Cognito sends this claim as text. Microsoft Entra, whose administrators assign the addresses, does not send it.
	isUnverified := claims["email_verified"] == false || claims["email_verified"] == "false"
	if p.opt.UserClaim == "email" && isUnverified {
		return person{}, users.Refusal(fmt.Sprintf("the address %s is not verified: verify it at the provider", name))
	}
	groups, err := claims.Groups(p.opt.GroupsClaim)
	if err != nil {
		return person{}, users.Refusal(err.Error())
	}

	subject, _ := claims["sub"].(string)
	account := users.Account{Issuer: p.opt.Issuer, Subject: subject, Groups: groups, RefreshToken: token.RefreshToken}
	return person{name, account, nonce}, nil
}

// readClaims returns those of the ID token, which a refresh may lack. Many providers keep the name or the groups out of it,
// so the UserInfo endpoint adds what is missing.
func (p *Provider) readClaims(ctx context.Context, d *discovery, token *oauth2.Token) (claims oauth.Claims, nonce string, _ error) {
	if raw, _ := token.Extra("id_token").(string); raw != "" {
		id, err := d.Verifier(&oidc.Config{ClientID: p.opt.ClientID, Now: p.opt.Now}).Verify(ctx, raw)
		if err == nil {
			err = id.Claims(&claims)
		}
		if err != nil {
			return nil, "", fmt.Errorf("verify the ID token: %w", err)
		}
		nonce = id.Nonce
	}

	isComplete := claims.Find(p.opt.UserClaim) != nil && claims.Find(p.opt.GroupsClaim) != nil
	if isComplete || d.UserInfoEndpoint() == "" {
		return claims, nonce, nil
	}

	var all oauth.Claims
	info, err := d.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil {
		err = info.Claims(&all)
	}
	if err != nil {
		return nil, "", fmt.Errorf("read the user's information: %w", err)
	}
	if info.Subject == "" || claims != nil && claims["sub"] != info.Subject {
		return nil, "", errors.New("read the user's information: it is not about the ID token's subject")
	}
	maps.Copy(all, claims)
	return all, nonce, nil
}
