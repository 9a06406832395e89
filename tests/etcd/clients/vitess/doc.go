// Package vitess runs Vitess' own checks of a topology server against etcd's API.
//
// The test needs the build tag vitess, so that the linters do not compile Vitess.
package vitess
