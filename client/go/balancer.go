package kvorum

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"
)

const (
	balancerName  = "kvorum"
	serviceConfig = `{"loadBalancingConfig": [{"kvorum": {}}], "methodConfig": [{"name": [{}], "waitForReady": true}]}`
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
// credentials. The caller closes the connection.
func (r *Router) NewConn(options ...grpc.DialOption) (*grpc.ClientConn, error) {
	own := []grpc.DialOption{grpc.WithResolvers(resolverBuilder{r}), grpc.WithDefaultServiceConfig(serviceConfig)}
	return grpc.NewClient(balancerName+":///owners", append(own, options...)...)
}

type resolverBuilder struct{ router *Router }

func (resolverBuilder) Scheme() string { return balancerName }

func (b resolverBuilder) Build(_ resolver.Target, conn resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	ctx, stop := context.WithCancel(context.Background())
	changed := make(wakeup, 1)
	b.router.listeners.Store(changed, nil)
	go func() {
		defer b.router.listeners.Delete(changed)
		for ctx.Err() == nil {
			var state resolver.State
			for owner := range b.router.owners() {
				state.Addresses = append(state.Addresses, resolver.Address{
					Addr: owner, ServerName: owner, Attributes: attributes.New(routerAttribute{}, b.router)})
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
