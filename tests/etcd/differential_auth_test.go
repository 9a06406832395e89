package etcd_test

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// The differential test of users, roles and tokens.

func authMethod(name, path string, response proto.Message) method {
	return method{"etcdserverpb.Auth/" + name, "auth/" + path, response, false}
}

var (
	enableMethod           = authMethod("AuthEnable", "enable", &pb.AuthEnableResponse{})
	disableMethod          = authMethod("AuthDisable", "disable", &pb.AuthDisableResponse{})
	userAddMethod          = authMethod("UserAdd", "user/add", &pb.AuthUserAddResponse{})
	userGetMethod          = authMethod("UserGet", "user/get", &pb.AuthUserGetResponse{})
	userListMethod         = authMethod("UserList", "user/list", &pb.AuthUserListResponse{})
	userDeleteMethod       = authMethod("UserDelete", "user/delete", &pb.AuthUserDeleteResponse{})
	changePasswordMethod   = authMethod("UserChangePassword", "user/changepw", &pb.AuthUserChangePasswordResponse{})
	grantRoleMethod        = authMethod("UserGrantRole", "user/grant", &pb.AuthUserGrantRoleResponse{})
	revokeRoleMethod       = authMethod("UserRevokeRole", "user/revoke", &pb.AuthUserRevokeRoleResponse{})
	roleAddMethod          = authMethod("RoleAdd", "role/add", &pb.AuthRoleAddResponse{})
	roleGetMethod          = authMethod("RoleGet", "role/get", &pb.AuthRoleGetResponse{})
	roleListMethod         = authMethod("RoleList", "role/list", &pb.AuthRoleListResponse{})
	roleDeleteMethod       = authMethod("RoleDelete", "role/delete", &pb.AuthRoleDeleteResponse{})
	grantPermissionMethod  = authMethod("RoleGrantPermission", "role/grant", &pb.AuthRoleGrantPermissionResponse{})
	revokePermissionMethod = authMethod("RoleRevokePermission", "role/revoke", &pb.AuthRoleRevokePermissionResponse{})
)

// authDifferential follows the passwords that etcd has accepted, and keeps each side's tokens, also the ended ones.
type authDifferential struct {
	*differential
	passwords map[string]string
	tokens    map[string][2]string
	isEnabled bool
}

func (d *authDifferential) user() string {
	return sometimes(d.generator, 97, pick(d.generator, "root", "alice", "alice", "bob", "bob", "carol"))
}

func (d *authDifferential) role() string {
	return sometimes(d.generator, 97, pick(d.generator, "root", "red", "red", "green", "green", "blue", "blue"))
}

// password never locks root out, because nobody could then change anything.
func (d *authDifferential) password(user string) string {
	if user != "root" && d.percent(5) {
		return ""
	}
	return pick(d.generator, "one", "two")
}

func (d *authDifferential) succeeds(m method, request proto.Message) bool {
	return d.compare(d.route(), m, request)[0].message != nil
}

func (d *authDifferential) logIn(user, password string) {
	r, request := d.route(), &pb.AuthenticateRequest{Name: user, Password: password}
	var answers [2][]answer
	var tokens [2]string
	for i, s := range d.sides {
		answers[i] = s.call(r, loginMethod, request)
		tokens[i] = first[*pb.AuthenticateResponse](answers[i]).GetToken()
	}
	if d.check(r, loginMethod, request, answers); tokens[0] != "" {
		d.tokens[user] = tokens
	}
}

// become chooses the caller of the next calls. The name "" has no token.
func (d *authDifferential) become(user string) {
	if password, exists := d.passwords[user]; exists && d.isEnabled && (d.tokens[user][0] == "" || d.percent(10)) {
		d.logIn(user, password)
	}
	tokens := d.tokens[user]
	if d.percent(1) {
		tokens = [2]string{"forged.1", "forged.1"}
	}
	for i, s := range d.sides {
		s.token = tokens[i]
	}
}

// permission gives each key of a role one range, because etcd can store a second range of a key twice.
func (d *authDifferential) permission(role string) *authpb.Permission {
	key := sometimes(d.generator, 98, d.word())
	sum := len(role) + len(key)
	for _, b := range key {
		sum = sum*7 + int(b)
	}
	end := [][]byte{nil, fromKey, {'a', 'b'}, {'b'}, {'b', 0xff}, {0xff}, fromKey}[sum%7]
	return &authpb.Permission{Key: key, RangeEnd: end, PermType: pick(d.generator, authpb.Permission_READ, authpb.Permission_WRITE,
		authpb.Permission_READWRITE, authpb.Permission_READWRITE)}
}

func (d *authDifferential) changeUser() {
	user := d.user()
	password := d.password(user)
	switch n := d.IntN(100); {
	case n < 25:
		options := &authpb.UserAddOptions{NoPassword: user == "carol" && d.percent(50)}
		if d.succeeds(userAddMethod, &pb.AuthUserAddRequest{Name: user, Password: password, Options: options}) && !options.NoPassword {
			d.passwords[user] = password
		}
	case n < 30:
		if d.succeeds(userDeleteMethod, &pb.AuthUserDeleteRequest{Name: user}) {
			delete(d.passwords, user)
		}
	case n < 40:
		before, hasPassword := d.passwords[user]
		if d.succeeds(changePasswordMethod, &pb.AuthUserChangePasswordRequest{Name: user, Password: password}) && hasPassword {
			if d.passwords[user] = password; password == before {
				delete(d.tokens, user) // only etcd ends it
			}
		}
	case n < 82:
		d.succeeds(grantRoleMethod, &pb.AuthUserGrantRoleRequest{User: user, Role: pick(d.generator, d.role(), d.role(), "red", "green")})
	default:
		d.succeeds(revokeRoleMethod, &pb.AuthUserRevokeRoleRequest{Name: user, Role: pick(d.generator, d.role(), "root")})
	}
}

func (d *authDifferential) changeRole() {
	role := d.role()
	permission := d.permission(role)
	switch n := d.IntN(100); {
	case n < 15:
		d.succeeds(roleAddMethod, &pb.AuthRoleAddRequest{Name: role})
	case n < 19:
		d.succeeds(roleDeleteMethod, &pb.AuthRoleDeleteRequest{Role: role})
	case n < 70:
		d.succeeds(grantPermissionMethod, &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: sometimes(d.generator, 97, permission)})
	default:
		d.succeeds(revokePermissionMethod, &pb.AuthRoleRevokePermissionRequest{Role: role, Key: permission.Key, RangeEnd: permission.RangeEnd})
	}
}

// enable often adds what it needs first, so that most calls run with authentication.
func (d *authDifferential) enable() {
	if !d.isEnabled && d.percent(50) {
		if d.succeeds(userAddMethod, &pb.AuthUserAddRequest{Name: "root", Password: "one"}) {
			d.passwords["root"] = "one"
		}
		d.succeeds(grantRoleMethod, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	}
	d.isEnabled = d.succeeds(enableMethod, &pb.AuthEnableRequest{}) || d.isEnabled
}

func (d *authDifferential) administer() {
	switch n := d.IntN(100); {
	case n < 35:
		d.changeUser()
	case n < 70:
		d.changeRole()
	case n < 77:
		d.enable()
	case n < 78:
		if d.succeeds(disableMethod, &pb.AuthDisableRequest{}) {
			d.isEnabled = false
			clear(d.tokens) // only etcd ends them
		}
	case n < 82:
		d.succeeds(authStatusMethod, &pb.AuthStatusRequest{})
	case n < 87:
		d.succeeds(userGetMethod, &pb.AuthUserGetRequest{Name: pick(d.generator, "root", "alice", "bob", "carol")})
	case n < 93:
		d.succeeds(roleGetMethod, &pb.AuthRoleGetRequest{Role: d.role()})
	case n < 95:
		d.succeeds(userListMethod, &pb.AuthUserListRequest{})
	case n < 97:
		d.succeeds(roleListMethod, &pb.AuthRoleListRequest{})
	default:
		d.logIn(d.user(), pick(d.generator, "one", "two", ""))
	}
}

// watch compares only the answer to a creation. TestDifferential covers the events.
func (d *authDifferential) watch() {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Timeout)
	defer cancel()
	r, request := d.catchUp(d.route()), createRequest(&pb.WatchCreateRequest{Key: d.word(), RangeEnd: d.end(50)})
	if d.skips(request) {
		return
	}
	var answers [2][]answer
	for i, s := range d.sides {
		answers[i] = []answer{<-s.at(r).start(withToken(ctx, s.token), r.over, watchMethod, request)}
	}
	d.check(r, watchMethod, request, answers)
}

func (d *authDifferential) step() {
	n := d.IntN(100)
	if n < 25 {
		d.become(pick(d.generator, "root", "root", "root", d.user()))
		d.administer()
		return
	}
	d.become(sometimes(d.generator, 97, d.user()))
	switch {
	case n < 40:
		d.get()
	case n < 55:
		d.txn()
	case n < 70:
		d.compare(d.route(), putMethod, d.putRequest())
	case n < 77:
		d.compare(d.route(), deleteMethod, d.deleteRequest())
	case n < 92:
		d.useLease()
	case n < 98:
		d.watch()
	case n < 99:
		d.compare(d.route(), compactMethod, &pb.CompactionRequest{Revision: d.recentRevision()})
	default:
		d.compare(d.catchUp(d.route()), alarmMethod, &pb.AlarmRequest{Action: pick(d.generator, pb.AlarmRequest_GET, pb.AlarmRequest_DEACTIVATE)})
	}
}

func TestDifferentialWithUsers(t *testing.T) {
	d := &authDifferential{differential: startDifferential(t), passwords: map[string]string{}, tokens: map[string][2]string{}}
	d.skips = func(request proto.Message) bool {
		_, isStatus := request.(*pb.AuthStatusRequest) // etcd 3.6 reserves it for root
		return hasEmptyRange(request) || hasNoKeys(request) || d.isOlder && isStatus
	}
	d.compare(d.route(), compactMethod, &pb.CompactionRequest{Revision: 1})
	rounds := max(3, *callCount/8000)
	for round := range rounds {
		if round > 0 && !*onEtcd { // a restart ends etcd's tokens
			d.restartSubject(round - 1)
		}
		for d.calls < *callCount*(round+1)/rounds {
			d.step()
		}
	}
	d.logSummary(rounds - 1)
	for _, text := range []string{"PermissionDenied: etcdserver: permission denied", "Unauthenticated: etcdserver: invalid auth token"} {
		requireEqual(t, "the calls reach "+text, d.errors[text] > 0, true)
	}
}
