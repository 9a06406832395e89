package kvorum

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"
)

const (
	balancerName = "kvorum"
	// gRPC uses this as the connection's authority, unless the caller has chosen a server name.
	defaultAuthority = "owners"
	routerTarget     = balancerName + ":///" + defaultAuthority
)

type (
	routingKey      struct{} // in a call's context
	routerAttribute struct{} // in an address
)

func init() { balancer.Register(base.NewBalancerBuilder(balancerName, pickerBuilder{}, base.Config{})) }

// WithKey returns a context whose calls on a connection from [Router.NewConn] go to the owner of key.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, routingKey{}, key)
}

// NewConn returns a connection to the nodes' own gRPC services. Each call needs [WithKey], and waits
// until the key has a reachable owner. options are those of [grpc.NewClient], and must include
// credentials. A service config keeps its retry policies and timeouts, but cannot replace the
// balancer. The connection ignores HTTPS_PROXY, as the client does. The caller closes it.
func (r *Router) NewConn(options ...grpc.DialOption) (*grpc.ClientConn, error) {
	options = slices.Concat([]grpc.DialOption{grpc.WithResolvers(resolverBuilder{r}), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true))}, options)
	config, err := serviceConfigOf(options)
	if err != nil {
		return nil, err
	}
	config["loadBalancingConfig"] = json.RawMessage(`[{"` + balancerName + `": {}}]`)
	merged, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	return grpc.NewClient(routerTarget, append(options, grpc.WithDefaultServiceConfig(string(merged)))...)
}

// serviceConfigOf returns the fields of the default service config that options set. gRPC neither
// merges configs nor returns them, so this reads a private field of a connection that stays idle.
func serviceConfigOf(options []grpc.DialOption) (map[string]json.RawMessage, error) {
	conn, err := grpc.NewClient(routerTarget, options...)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	text := reflect.ValueOf(conn)
	for _, name := range []string{"dopts", "defaultServiceConfigRawJSON"} {
		if text = reflect.Indirect(text); text.Kind() == reflect.Struct {
			text = text.FieldByName(name)
		}
	}
	var config map[string]json.RawMessage
	if text = reflect.Indirect(text); text.Kind() == reflect.String {
		err = json.Unmarshal([]byte(text.String()), &config)
	}
	if config == nil {
		config = map[string]json.RawMessage{}
	}
	return config, err
}

type resolverBuilder struct{ router *Router }

func (resolverBuilder) Scheme() string { return balancerName }

func (b resolverBuilder) Build(_ resolver.Target, conn resolver.ClientConn, options resolver.BuildOptions) (resolver.Resolver, error) {
	ctx, stop := context.WithCancel(context.Background())
	changed := make(wakeup, 1)
	b.router.listeners.Store(changed, nil)
	go func() {
		defer b.router.listeners.Delete(changed)
		for ctx.Err() == nil {
			var state resolver.State
			for owner := range b.router.owners() {
				address := resolver.Address{Addr: owner, Attributes: attributes.New(routerAttribute{}, b.router)}
				if options.Authority == defaultAuthority {
					address.ServerName = owner
				}
				state.Addresses = append(state.Addresses, address)
			}
			// Each update makes the waiting calls pick again. It fails only while there are no owners.
			_ = conn.UpdateState(state)
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	return ownerResolver{stop}, nil
}

type ownerResolver struct{ stop context.CancelFunc }

func (ownerResolver) ResolveNow(resolver.ResolveNowOptions) {}
func (r ownerResolver) Close()                              { r.stop() }

type pickerBuilder struct{}

func (pickerBuilder) Build(info base.PickerBuildInfo) balancer.Picker {
	p := picker{ready: map[string]balancer.SubConn{}}
	for conn, each := range info.ReadySCs {
		p.ready[each.Address.Addr] = conn
		p.router, _ = each.Address.Attributes.Value(routerAttribute{}).(*Router)
	}
	return p
}

type picker struct {
	router *Router // nil if no connection is ready
	ready  map[string]balancer.SubConn
}

func (p picker) Pick(info balancer.PickInfo) (picked balancer.PickResult, err error) {
	key, hasKey := info.Ctx.Value(routingKey{}).(string)
	if !hasKey {
		return picked, status.Error(codes.Internal, "kvorum: the call has no key; use kvorum.WithKey")
	}
	if p.router != nil {
		_, address, err := p.router.Route(key)
		if err != nil && !errors.Is(err, ErrNoOwner) {
			return picked, status.Error(codes.Unavailable, err.Error())
		}
		picked.SubConn = p.ready[address]
	}
	if picked.SubConn == nil {
		return picked, balancer.ErrNoSubConnAvailable
	}
	return picked, nil
}
