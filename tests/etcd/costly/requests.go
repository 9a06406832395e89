package costly

import (
	"bytes"
	"cmp"
	"regexp"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	maxRequestBytes = 1400 << 10
	maxOperations   = 128 // of a transaction, including those of the levels above it
)

var unimplemented = regexp.MustCompile(`^(Member(Add|Remove|Update|Promote)|Hash|HashKV|MoveLeader|Downgrade)$`)

// methods has the other methods of etcd's schema. methodOptions repeats those that have the most forms.
var methods, methodOptions = func() (map[string]protoreflect.MethodDescriptor, []string) {
	all, options := map[string]protoreflect.MethodDescriptor{}, []string(nil)
	weights := map[string]int{"Txn": 24, "Range": 6, "DeleteRange": 6, "Watch": 6, "Put": 4, "LeaseRevoke": 2, "LeaseTimeToLive": 2}
	for _, message := range []proto.Message{&pb.RangeRequest{}, &v3lockpb.LockRequest{}, &v3electionpb.LeaderRequest{}} {
		services := message.ProtoReflect().Descriptor().ParentFile().Services()
		for s := range services.Len() {
			for m := range services.Get(s).Methods().Len() {
				method := services.Get(s).Methods().Get(m)
				name := string(method.Name())
				if !unimplemented.MatchString(name) {
					all[name] = method
					for range max(1, weights[name]) {
						options = append(options, name)
					}
				}
			}
		}
	}
	return all, options
}()

// builder fills any request by reflection. A field's name decides which values make sense for it.
type builder struct {
	state                *state
	serial               int          // of the message, so that messages can differ
	key                  int          // the index of the last key, for the end of its range
	bytesLeft, itemsLeft int          // in the current request
	putKeys              map[int]bool // by the current request
}

func (b *builder) isFull() bool { return b.bytesLeft <= 0 || b.itemsLeft <= 0 }

// index chooses among `count` existing keys, leases or users: the first one, each in turn, or new ones.
func (b *builder) index(c chooser, name string, count int) int {
	switch c.option(name, "", "each", "new") {
	case "each":
		return b.serial % max(count, 1)
	case "new":
		return count + b.serial
	}
	return 0
}

func (b *builder) bytes(c chooser, name string) (value []byte) {
	switch name {
	case "key":
		b.key = b.index(c, name, b.state.keys)
		value = b.state.key(b.key)
	case "range_end":
		switch c.option(name, "", "some", "all") {
		case "some":
			value = b.state.key(b.key + 1 + c.amount("span", maxKeys))
		case "all":
			value = []byte{0}
		}
	case "name": // of a lock, whose contenders can be all keys
		value = []byte(cmp.Or(c.option(name, "", keyFolder), "lock"))
	default:
		value = bytes.Repeat([]byte{'v'}, min(c.number(name, maxValueBytes), max(b.bytesLeft, 0)))
	}
	b.bytesLeft -= len(value)
	return value
}

func (b *builder) integer(c chooser, name string) int64 {
	switch {
	case name == "ID":
		return int64(1 + b.index(c, name, b.state.leases))
	case name == "lease" && c.flag("has_lease", 2):
		return int64(1 + b.index(c, name, b.state.leases)%b.state.leases)
	case name == "TTL":
		return int64(c.number(name, 600))
	case name == "watch_id":
		return int64(b.index(c, name, 0))
	case strings.Contains(name, "rev") && (!strings.HasPrefix(name, "m") || c.flag("has_filters", 4)):
		oldest, newest := b.state.oldest, b.state.newest
		return map[string]int64{"oldest": oldest, "middle": (oldest + newest) / 2, "newest": newest}[c.option(name, "", "", "oldest", "middle", "newest")]
	case name == "limit" && c.flag("has_limit", 2):
		return int64(c.amount(name, maxKeys))
	}
	return 0
}

func (b *builder) text(c chooser, field protoreflect.FieldDescriptor) string {
	switch name := string(field.Name()); {
	case name == "password":
		return password
	case name == "role" || name == "name" && strings.HasPrefix(string(field.Parent().Name()), "AuthRole"):
		return roleName(b.index(c, name, b.state.roles))
	case name == "user" || name == "name":
		return userName(b.index(c, name, b.state.users))
	}
	return ""
}

func (b *builder) scalar(c chooser, field protoreflect.FieldDescriptor) protoreflect.Value {
	switch name := string(field.Name()); field.Kind() {
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(c.flag(name, 3))
	case protoreflect.EnumKind:
		values := field.Enum().Values()
		options := []string{""}
		for i := range values.Len() {
			options = append(options, string(values.Get(i).Name()))
		}
		if value := values.ByName(protoreflect.Name(c.option(name, options...))); value != nil {
			return protoreflect.ValueOfEnum(value.Number())
		}
		return protoreflect.ValueOfEnum(0)
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(b.bytes(c, name))
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(b.text(c, field))
	case protoreflect.Int64Kind:
		return protoreflect.ValueOfInt64(b.integer(c, name))
	}
	return field.Default()
}

func isChosen(c chooser, field protoreflect.FieldDescriptor) bool {
	oneof := field.ContainingOneof()
	if oneof == nil {
		return true
	}
	options := []string{"", ""}
	for i := range oneof.Fields().Len() {
		options = append(options, string(oneof.Fields().Get(i).Name()))
	}
	return cmp.Or(c.option(string(oneof.Name()), options...), options[2]) == string(field.Name())
}

func (b *builder) fill(c chooser, message protoreflect.Message) {
	b.serial, b.itemsLeft, b.bytesLeft = b.serial+1, b.itemsLeft-1, b.bytesLeft-32
	if txn, isTxn := message.Interface().(*pb.TxnRequest); isTxn {
		depth := 0
		if !c.flag("is_flat", 2) {
			depth = c.number("depth", 31)
		}
		if c.flag("is_too_deep", 16) {
			depth += 32
		}
		b.fillTxn(c, txn, depth, maxOperations)
		return
	}
	fields := message.Descriptor().Fields()
	for i := range fields.Len() {
		switch field := fields.Get(i); {
		case !isChosen(c, field):
		case field.IsList():
			for n := c.number(string(field.Name())+"_count", 100_000); n > 0 && !b.isFull(); n-- {
				message.Mutable(field).List().Append(b.scalar(c, field))
				b.itemsLeft--
			}
		case field.Message() != nil:
			b.fill(c.in(string(field.Name())), message.Mutable(field).Message())
		default:
			message.Set(field, b.scalar(c, field))
		}
	}
	if put, isPut := message.Interface().(*pb.PutRequest); isPut {
		b.makeLegal(put)
	}
}

// makeLegal removes the most common reasons to refuse a put.
func (b *builder) makeLegal(put *pb.PutRequest) {
	for b.putKeys[b.key] {
		b.serial++
		b.key = b.state.keys + b.serial
		put.Key = b.state.key(b.key)
	}
	b.putKeys[b.key] = true
	if b.key >= b.state.keys {
		put.IgnoreValue, put.IgnoreLease = false, false
	}
	if put.IgnoreValue {
		b.bytesLeft, put.Value = b.bytesLeft+len(put.Value), nil
	}
	if put.IgnoreLease {
		put.Lease = 0
	}
}

// fillTxn builds a tree whose leaves have the comparisons and operations. It stays within etcd's limit of operations.
func (b *builder) fillTxn(c chooser, txn *pb.TxnRequest, depth, limit int) {
	if depth > 0 && limit > 1 {
		width := min(1+c.number("width", maxOperations), max(1, limit/(depth+1)))
		for i := 0; i < width && (i == 0 || !b.isFull()); i++ {
			inner := &pb.TxnRequest{}
			b.itemsLeft, b.bytesLeft = b.itemsLeft-1, b.bytesLeft-8
			b.fillTxn(c, inner, depth-1, limit-width)
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: inner}})
		}
		return
	}
	count := func(kind string) int {
		if !c.flag("has_"+kind, 2) {
			return 0
		}
		return min(limit, 1+c.number(kind+"_count", maxOperations))
	}
	for n := count("compare"); n > 0 && !b.isFull(); n-- {
		txn.Compare = append(txn.Compare, &pb.Compare{})
		b.fill(c.in("compare"), txn.Compare[len(txn.Compare)-1].ProtoReflect())
	}
	var operations []*pb.RequestOp
	fields := (&pb.RequestOp{}).ProtoReflect().Descriptor().Fields()
	for round := range limit {
		for _, kind := range []string{"range", "put", "delete_range"} {
			if round < count(kind) && len(operations) < limit && !b.isFull() {
				operations = append(operations, &pb.RequestOp{})
				field := fields.ByName(protoreflect.Name("request_" + kind))
				b.fill(c.in(kind), operations[len(operations)-1].ProtoReflect().Mutable(field).Message())
			}
		}
	}
	if len(txn.Compare) > 0 && c.flag("on_failure", 2) {
		txn.Failure = operations
	} else {
		txn.Success = operations
	}
}
