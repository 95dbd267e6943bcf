package main

import (
	"context"
	"fmt"
	"strings"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/clientv3util"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

func (s *scene) kv(kv *mvccpb.KeyValue) string {
	if kv == nil {
		return "nothing"
	}
	value := string(kv.Value)
	if len(value) > 40 {
		value = fmt.Sprintf("%d bytes", len(value))
	}
	return fmt.Sprintf("%s=%q created %s changed %s version %d lease %s", s.short(kv.Key), value,
		s.since(kv.CreateRevision), s.since(kv.ModRevision), kv.Version, s.lease(kv.Lease))
}

func (s *scene) kvs(kvs []*mvccpb.KeyValue) string {
	all := make([]string, len(kvs))
	for i, kv := range kvs {
		all[i] = s.kv(kv)
	}
	return "[" + strings.Join(all, ", ") + "]"
}

func (s *scene) showGet(what string, answer *clientv3.GetResponse, err error) {
	if s.check(what, err) {
		s.say("%s: at %s count %d more %v %s", what, s.since(answer.Header.Revision), answer.Count,
			answer.More, s.kvs(answer.Kvs))
	}
}

func (s *scene) get(what, key string, options ...clientv3.OpOption) {
	answer, err := s.client.Get(s.ctx, s.key(key), options...)
	s.showGet(what, answer, err)
}

func (s *scene) put(key, value string, options ...clientv3.OpOption) int64 {
	answer, err := s.client.Put(s.ctx, s.key(key), value, options...)
	if !s.check("put "+key, err) {
		return 0
	}
	s.say("put %s: at %s, before %s", key, s.since(answer.Header.Revision), s.kv(answer.PrevKv))
	return answer.Header.Revision
}

func (s *scene) remove(key string, options ...clientv3.OpOption) {
	answer, err := s.client.Delete(s.ctx, s.key(key), options...)
	if s.check("delete "+key, err) {
		s.say("delete %s: at %s, %d, before %s", key, s.since(answer.Header.Revision), answer.Deleted,
			s.kvs(answer.PrevKvs))
	}
}

func playKv(s *scene) {
	s.stayWithOne()
	s.get("nothing there", "a")
	s.put("a", "one")
	s.put("a", "two", clientv3.WithPrevKV())
	s.put("a", "", clientv3.WithIgnoreValue(), clientv3.WithPrevKV())
	s.put("a", "three", clientv3.WithIgnoreLease())
	s.put("b", "", clientv3.WithIgnoreValue())
	s.put("b", "x", clientv3.WithIgnoreLease())
	s.put("a", "value too", clientv3.WithIgnoreValue())
	s.put("a", "x", clientv3.WithLease(4711))
	s.put("a", "x", clientv3.WithLease(4711), clientv3.WithIgnoreLease())
	s.put("bytes\x00\xff\xfe", "\x00\xff")
	s.get("bytes", "bytes\x00\xff\xfe")
	s.put("empty", "")
	s.get("empty", "empty")
	s.get("serializable", "a", clientv3.WithSerializable())
	s.remove("nothing")
	s.remove("a", clientv3.WithPrevKV())
	s.remove("a", clientv3.WithPrevKV())
	_, err := s.client.Put(s.ctx, "", "no key")
	s.say("put without key: %s", fault(err))
	_, err = s.client.Get(s.ctx, "")
	s.say("get without key: %s", fault(err))
	_, err = s.client.Delete(s.ctx, "")
	s.say("delete without key: %s", fault(err))

	for _, op := range []clientv3.Op{
		clientv3.OpPut(s.key("op"), "1"),
		clientv3.OpGet(s.key("op")),
		clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut(s.key("op"), "2")}, nil),
		clientv3.OpDelete(s.key("op"), clientv3.WithPrevKV()),
	} {
		answer, err := s.client.Do(s.ctx, op)
		s.say("do: put %v get %v txn %v delete %v %s", answer.Put() != nil, answer.Get() != nil,
			answer.Txn() != nil, answer.Del() != nil, fault(err))
	}

	gone, cancel := context.WithCancel(s.ctx)
	cancel()
	_, err = s.client.Get(gone, s.key("a"))
	s.say("with a cancelled context: %s", fault(err))
	late, cancel := context.WithTimeout(s.ctx, 0)
	defer cancel()
	_, err = s.client.Put(late, s.key("a"), "late")
	s.say("with a context that ended: %s", fault(err))
}

func playRanges(s *scene) {
	for i := 0; i < 8; i++ {
		s.put(fmt.Sprintf("k%d", i), fmt.Sprintf("value %d", i*5%8))
	}
	s.put("k3", "value 9")
	s.put("k5", "value 9")
	s.put("k3", "value 9")
	s.remove("k6")
	prefix := clientv3.WithPrefix()
	s.get("all", "", prefix)
	s.get("some", "k2", clientv3.WithRange(s.key("k5")))
	s.get("upside down", "k5", clientv3.WithRange(s.key("k2")))
	s.get("keys only", "", prefix, clientv3.WithKeysOnly())
	s.get("count only", "", prefix, clientv3.WithCountOnly())
	s.get("limit", "", prefix, clientv3.WithLimit(2))
	s.get("limit and count only", "", prefix, clientv3.WithLimit(2), clientv3.WithCountOnly())
	s.get("earlier", "", prefix, clientv3.WithRev(s.start+3))
	s.get("future", "", prefix, clientv3.WithRev(s.start+1000))
	s.get("before the beginning", "", prefix, clientv3.WithRev(-1))
	s.get("from key", "k7", clientv3.WithFromKey(), clientv3.WithLimit(1))
	for _, target := range []clientv3.SortTarget{clientv3.SortByKey, clientv3.SortByVersion,
		clientv3.SortByCreateRevision, clientv3.SortByModRevision, clientv3.SortByValue} {
		for _, order := range []clientv3.SortOrder{clientv3.SortNone, clientv3.SortAscend,
			clientv3.SortDescend} {
			s.get(fmt.Sprintf("sorted by %d %d", target, order), "", prefix, clientv3.WithLimit(3),
				clientv3.WithSort(target, order))
		}
	}
	for i, option := range []clientv3.OpOption{clientv3.WithMinModRev(s.start + 9),
		clientv3.WithMaxModRev(s.start + 2), clientv3.WithMinCreateRev(s.start + 7),
		clientv3.WithMaxCreateRev(s.start + 2)} {
		s.get(fmt.Sprintf("by revision %d", i), "", prefix, option, clientv3.WithLimit(1))
	}
	for i, options := range [][]clientv3.OpOption{clientv3.WithFirstCreate(), clientv3.WithLastCreate(),
		clientv3.WithFirstKey(), clientv3.WithLastKey(), clientv3.WithFirstRev(), clientv3.WithLastRev()} {
		s.get(fmt.Sprintf("first or last %d", i), "", options...)
	}
	s.remove("k1", clientv3.WithRange(s.key("k3")), clientv3.WithPrevKV())
	s.remove("k7", clientv3.WithFromKey())
	s.remove("", prefix)
	s.get("none left", "", prefix)
}

// Pages of a list at one revision while keys change, as Kubernetes reads them.
func playPages(s *scene) {
	for i := 0; i < 23; i++ {
		if _, err := s.client.Put(s.ctx, s.key(fmt.Sprintf("%02d", i)), "before"); !s.check("put", err) {
			return
		}
	}
	end := clientv3.GetPrefixRangeEnd(s.key(""))
	from, revision := s.key(""), int64(0)
	for more := true; more; {
		answer, err := s.client.Get(s.ctx, from, clientv3.WithRange(end), clientv3.WithLimit(5),
			clientv3.WithRev(revision))
		if !s.check("page", err) {
			return
		}
		if revision == 0 {
			revision = answer.Header.Revision
		}
		last := answer.Kvs[len(answer.Kvs)-1]
		s.say("page: %d keys to %s, count %d, more %v, at %s, %q", len(answer.Kvs), s.short(last.Key),
			answer.Count, answer.More, s.since(revision), last.Value)
		from, more = string(last.Key)+"\x00", answer.More
		s.put("20", "after")
		s.remove("21")
	}
}

func (s *scene) showTxn(what string, answer *clientv3.TxnResponse, err error) {
	if !s.check(what, err) {
		return
	}
	s.say("%s: %v at %s, %d answers", what, answer.Succeeded, s.since(answer.Header.Revision),
		len(answer.Responses))
	for _, each := range answer.Responses {
		if get := each.GetResponseRange(); get != nil {
			s.say("  get: header revision %s count %d more %v %s", s.since(get.Header.GetRevision()), get.Count,
				get.More, s.kvs(get.Kvs))
		} else if put := each.GetResponsePut(); put != nil {
			s.say("  put: header revision %s before %s", s.since(put.Header.GetRevision()), s.kv(put.PrevKv))
		} else if gone := each.GetResponseDeleteRange(); gone != nil {
			s.say("  delete: header revision %s %d %s", s.since(gone.Header.GetRevision()), gone.Deleted,
				s.kvs(gone.PrevKvs))
		} else if inner := each.GetResponseTxn(); inner != nil {
			s.showTxn("  txn", (*clientv3.TxnResponse)(inner), nil)
		}
	}
}

func playTxn(s *scene) {
	a, b := s.key("a"), s.key("b")
	put, get, remove := clientv3.OpPut, clientv3.OpGet, clientv3.OpDelete
	answer, err := s.client.Txn(s.ctx).If(clientv3util.KeyMissing(a)).Then(put(a, "1"), get(a)).
		Else(get(a)).Commit()
	s.showTxn("create", answer, err)
	answer, err = s.client.Txn(s.ctx).If(clientv3util.KeyMissing(a)).Then(put(a, "1")).Else(get(a)).Commit()
	s.showTxn("create again", answer, err)
	created := s.start + 1
	for i, compare := range []clientv3.Cmp{
		clientv3.Compare(clientv3.Value(a), "=", "1"), clientv3.Compare(clientv3.Value(a), "!=", "1"),
		clientv3.Compare(clientv3.Value(a), ">", "0"), clientv3.Compare(clientv3.Value(a), "<", "0"),
		clientv3.Compare(clientv3.Version(a), "=", 1), clientv3.Compare(clientv3.Version(b), "=", 0),
		clientv3.Compare(clientv3.CreateRevision(a), "=", created),
		clientv3.Compare(clientv3.ModRevision(a), ">", created),
		clientv3.Compare(clientv3.LeaseValue(a), "=", clientv3.NoLease),
		clientv3.Compare(clientv3.LeaseValue(b), "=", clientv3.NoLease),
		clientv3.Compare(clientv3.Value(b), "=", ""), clientv3.Compare(clientv3.Value(b), "!=", "x"),
		clientv3.Compare(clientv3.Version(s.key("")), ">", 0).WithPrefix(),
		clientv3.Compare(clientv3.Version(s.key("none")), ">", 0).WithPrefix(),
		clientv3.Compare(clientv3.Version(s.key("none")), "=", 0).WithPrefix(),
		clientv3.Compare(clientv3.CreateRevision(a), "<", created).WithRange(s.key("c")),
	} {
		answer, err = s.client.Txn(s.ctx).If(compare).Then().Else().Commit()
		s.showTxn(fmt.Sprintf("compare %d", i), answer, err)
	}
	answer, err = s.client.Txn(s.ctx).Then(put(b, "2", clientv3.WithPrevKV()), get(b),
		remove(a, clientv3.WithPrevKV()), get(a), put(s.key("c"), "3")).Commit()
	s.showTxn("several", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(clientv3.OpTxn(
		[]clientv3.Cmp{clientv3.Compare(clientv3.Value(b), "=", "2")},
		[]clientv3.Op{put(b, "3"), clientv3.OpTxn(nil, []clientv3.Op{get(b)}, nil)}, nil), get(b)).Commit()
	s.showTxn("nested", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(get(s.key(""), clientv3.WithPrefix(), clientv3.WithLimit(1),
		clientv3.WithRev(s.start+1)), get(b, clientv3.WithCountOnly())).Commit()
	s.showTxn("reads only", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(put(a, "1"), put(a, "2")).Commit()
	s.showTxn("one key twice", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(put(a, "1"), remove(s.key(""), clientv3.WithPrefix())).Commit()
	s.showTxn("put and delete of a key", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(put(a, "1", clientv3.WithLease(4711))).Commit()
	s.showTxn("with an unknown lease", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(put("", "1")).Commit()
	s.showTxn("without a key", answer, err)
	answer, err = s.client.Txn(s.ctx).Then(get(a, clientv3.WithRev(s.start+1000))).Commit()
	s.showTxn("from the future", answer, err)
	answer, err = s.client.Txn(s.ctx).Commit()
	s.showTxn("empty", answer, err)
	s.get("afterwards", "", clientv3.WithPrefix())
}

func playLimits(s *scene) {
	ops := make([]clientv3.Op, 129)
	for i := range ops {
		ops[i] = clientv3.OpPut(s.key(fmt.Sprintf("%03d", i)), "x")
	}
	answer, err := s.client.Txn(s.ctx).Then(ops[:128]...).Commit()
	s.say("128 operations: %v %s", answer != nil && answer.Succeeded, fault(err))
	_, err = s.client.Txn(s.ctx).Then(ops...).Commit()
	s.say("129 operations: %s", fault(err))
	generous := s.connect(clientv3.Config{MaxCallSendMsgSize: 64 << 20})
	defer generous.Close()
	for _, size := range []int{1 << 20, 1536<<10 - 100, 1600 << 10, 2<<20 + 10, 8 << 20} {
		value := strings.Repeat("v", size)
		_, err := s.client.Put(s.ctx, s.key("large"), value)
		s.say("%d bytes: %s", size, fault(err))
		_, err = generous.Put(s.ctx, s.key("large"), value)
		s.say("%d bytes with a client that sends them: %s", size, fault(err))
	}
	modest := s.connect(clientv3.Config{MaxCallRecvMsgSize: 3 << 20})
	defer modest.Close()
	_, err = modest.Get(s.ctx, s.key("large"))
	s.say("an answer that fits: %s", fault(err))
}

func playCompaction(s *scene) {
	for i := 0; i < 6; i++ {
		s.put("a", fmt.Sprint(i))
	}
	s.remove("a")
	s.put("b", "1")
	_, err := s.client.Compact(s.ctx, s.start+4, clientv3.WithCompactPhysical())
	s.say("compact: %s", fault(err))
	s.get("compacted", "a", clientv3.WithRev(s.start+3))
	s.get("oldest", "a", clientv3.WithRev(s.start+4))
	_, err = s.client.Compact(s.ctx, s.start+4)
	s.say("again: %s", fault(err))
	_, err = s.client.Compact(s.ctx, s.start+2)
	s.say("earlier: %s", fault(err))
	_, err = s.client.Compact(s.ctx, s.start+1000)
	s.say("future: %s", fault(err))
	answer, err := s.client.Txn(s.ctx).Then(clientv3.OpGet(s.key("a"), clientv3.WithRev(s.start+1))).Commit()
	s.showTxn("in a txn", answer, err)
	watch, cancel := context.WithCancel(s.ctx)
	defer cancel()
	s.showWatch("watch of the compacted", s.client.Watch(watch, s.key("a"), clientv3.WithRev(s.start+1)), 3)
	s.showWatch("watch of the oldest", s.client.Watch(watch, s.key("a"), clientv3.WithRev(s.start+4)), 4)
}
