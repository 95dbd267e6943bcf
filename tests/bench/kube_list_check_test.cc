#include "bench/load/kube_list_check.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "bench/load/grpc_frame.h"

namespace stele::load {
namespace {

class KubeListCheckTest : public testing::Test {
 protected:
  KubeListCheckTest() {
    const std::vector<std::size_t> all = {0, 1, 2};
    const etcdserverpb::TxnRequest txn = objects_.Rewrite(all);
    for (const etcdserverpb::RequestOp& operation : txn.success()) {
      mvccpb::KeyValue* stored = whole_.add_kvs();
      stored->set_key(operation.request_put().key());
      stored->set_value(operation.request_put().value());
      stored->set_mod_revision(7);
    }
    whole_.set_count(3);
    for (const std::size_t object : all) objects_.set_revision(object, 7);
  }

  bool Accepts(ListForm form, const std::vector<etcdserverpb::RangeResponse>& responses) const {
    std::string framed;
    for (const etcdserverpb::RangeResponse& response : responses) {
      etcdserverpb::RangeStreamResponse piece;
      *piece.mutable_range_response() = response;
      framed += FrameGrpcMessage(form == ListForm::kStream ? piece.SerializeAsString()
                                                           : response.SerializeAsString());
    }
    return CheckKubeList(objects_, form, framed).ok();
  }

  etcdserverpb::RangeResponse Part(int first, int end, int count, bool more) const {
    etcdserverpb::RangeResponse part;
    for (int i = first; i < end; ++i) *part.add_kvs() = whole_.kvs(i);
    part.set_count(count);
    part.set_more(more);
    return part;
  }

  KubeObjects objects_{3, 100, 1};
  etcdserverpb::RangeResponse whole_;
};

TEST_F(KubeListCheckTest, AcceptsEachForm) {
  EXPECT_TRUE(Accepts(ListForm::kWhole, {whole_}));
  EXPECT_TRUE(Accepts(ListForm::kPages, {Part(0, 2, 3, true), Part(2, 3, 1, false)}));
  EXPECT_TRUE(Accepts(ListForm::kStream, {Part(0, 2, 0, false), Part(2, 3, 3, false)}));
}

TEST_F(KubeListCheckTest, RejectsMissingAndExtraObjects) {
  EXPECT_FALSE(Accepts(ListForm::kWhole, {}));
  EXPECT_FALSE(Accepts(ListForm::kWhole, {Part(0, 2, 3, true)}));
  EXPECT_FALSE(Accepts(ListForm::kPages, {Part(0, 1, 3, true), Part(2, 3, 1, false)}));
  EXPECT_FALSE(Accepts(ListForm::kStream, {whole_, Part(2, 3, 3, false)}));
}

TEST_F(KubeListCheckTest, RejectsAWrongCountOrMore) {
  EXPECT_FALSE(Accepts(ListForm::kWhole, {Part(0, 3, 2, false)}));
  EXPECT_FALSE(Accepts(ListForm::kPages, {Part(0, 2, 3, false), Part(2, 3, 1, false)}));
}

TEST_F(KubeListCheckTest, RejectsAnOldRevision) {
  objects_.set_revision(1, 8);
  EXPECT_FALSE(Accepts(ListForm::kWhole, {whole_}));
}

TEST_F(KubeListCheckTest, RejectsTheValueOfAnotherObject) {
  whole_.mutable_kvs(1)->set_value(whole_.kvs(0).value());
  EXPECT_FALSE(Accepts(ListForm::kWhole, {whole_}));
}

TEST(KubeObjectsTest, ChangesOneObjectOfEveryPage) {
  const std::vector<std::size_t> chosen = KubeObjects(1001, 1, 1).OnePerPage(500);
  ASSERT_EQ(chosen.size(), 3U);
  EXPECT_LT(chosen[0], 500U);
  EXPECT_EQ(chosen[1] / 500, 1U);
  EXPECT_EQ(chosen[2], 1000U);
}

}  // namespace
}  // namespace stele::load
