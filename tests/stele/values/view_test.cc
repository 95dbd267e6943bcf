#include "src/stele/values/view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "src/stele/values/secrets.h"

namespace stele::values {
namespace {

using testing::HasSubstr;
using testing::Not;

const ViewOptions kMasked = {.decodes = true, .masks = true};

std::string Field(int number, const std::string& bytes) {
  std::string field(1, static_cast<char>(number << 3 | 2));
  std::size_t size = bytes.size();
  for (; size >= 128; size >>= 7U) field += static_cast<char>(size | 128U);
  return field + static_cast<char>(size) + bytes;
}

std::string Object(const std::string& version, const std::string& kind, const std::string& fields) {
  return std::string("k8s\0", 4) + Field(1, Field(1, version) + Field(2, kind)) + Field(2, fields);
}

// The lines of `after` that `before` lacks.
std::string Added(const std::string& before, const std::string& after) {
  const Comparison views = Compare("k", &before, &after, kMasked);
  std::string added;
  for (const Line& line : views.after.lines) {
    if (std::ranges::count(views.before.lines, line.compared, &Line::compared) == 0) {
      added += line.shown;
    }
  }
  return added;
}

TEST(ViewTest, JsonIsComparedFieldByField) {
  EXPECT_EQ(Added(R"({"a":1,"b":{"c":2,"d":3}})", R"({"b": {"d": 4, "c": 2}, "a": 1})"),
            "    \"d\": 4\n");
  EXPECT_EQ(Added(R"({"a":1})", R"({"a":1,"b":"日本"})"), "  \"b\": \"日本\"\n");
}

TEST(ViewTest, ValuesThatDifferNeverLookTheSame) {
  const std::string object = R"({"apiVersion":"x/v1","kind":"X","metadata":{"generation":)";
  for (const auto& [before, after] : std::vector<std::pair<std::string, std::string>>{
           {R"({"a":1})", R"({"a": 1})"},
           {R"({"a":1,"b":2})", R"({"b":2,"a":1})"},
           {R"({"password":"a"})", R"({"password":"b"})"},
           {R"({"password":"a"})", R"({"password": "a"})"},
           {"password: a", "password: b"},
           {object + "1}}", object + "2}}"}}) {
    const Comparison views = Compare("k", &before, &after, kMasked);
    EXPECT_FALSE(std::ranges::equal(views.before.lines, views.after.lines, {}, &Line::compared,
                                    &Line::compared))
        << after;
  }
}

TEST(ViewTest, BookkeepingIsLeftOutBesideARealChange) {
  const auto object = [](const std::string& n) {
    return R"({"apiVersion":"x/v1","kind":"X","metadata":{"generation":)" + n + R"(},"n":)" + n +
           "}";
  };
  const std::string before = object("1");
  const std::string after = object("2");
  EXPECT_EQ(Added(before, after), "  \"n\": 2\n");
  EXPECT_EQ(Compare("k", &before, &after, kMasked).left_out, "generation");
}

TEST(ViewTest, AnUnknownKindHasNumberedFields) {
  const View view = ViewOf(
      "k",
      Object("x.example/v1", "Widget",
             Field(2, "\x08\x03" + Field(2, "größe") + Field(2, "two\nlines") + Field(3, "\xff"))),
      kMasked);
  EXPECT_EQ(view.kind, "Widget");
  EXPECT_EQ(view.Text(),
            "apiVersion: x.example/v1\nkind: Widget\n2:\n  1: 3\n  2:\n  - größe\n  - |-\n    "
            "two\n    lines\n  3: !!binary /w==\n");
  EXPECT_EQ(ViewOf("k", std::string("k8s\0\x0a\x7f", 6), kMasked).form, Form::kHex);
}

TEST(ViewTest, SecretsAreMaskedUntilAskedFor) {
  for (const auto& [key, value] : std::vector<std::pair<std::string, std::string>>{
           {"/app/db/password", "hunter2"},
           {"/app/DB_PASS", "hunter2\nhunter2"},
           {"/app/secrets/db", R"({"a":["hunter2"]})"},
           {"k", R"({"superuser":{"username":"u","password":"hunter2"}})"},
           {"k", R"({"env":[{"name":"API_KEY","value":"hunter2"}]})"},
           {"k", R"({"conn_url":"postgres://u:hunter2@db:5432/x"})"},
           {"k", "host=db password=hunter2 port=1"},
           {"k", "requirepass hunter2"},
           {"k", "serve --port 1 --password hunter2"},
           {"k", "<a><password>hunter2</password></a>"},
           {"k", "api-keys:\n- hunter2\nport: 1"},
           {"k", "db.password=\\\r\n  hunter2"},
           {"k", R"({"args":["--password","hunter2"]})"},
           {"k",
            R"({"apiVersion":"v1","kind":"Secret","metadata":{"annotations":{"a":"hunter2"}}})"},
           {"/ldap/bindpw", "hunter2"},
           {"/queue/ERLANG_COOKIE", "hunter2"},
           {"k", "config['smtp_password'] = \"hunter2\""},
           {"k", "password =\n    hunter2\nport = 1"},
           {"k", "a: 1\nclientSecret: |\n  hunter2\n\n  hunter2\nb: 2"},
           {"k", R"({"token": "hunter2", broken)"},
           {"k", "-----BEGIN EC PRIVATE KEY-----\nhunter2\n-----END EC PRIVATE KEY-----\n"},
           {"k", Object("v1", "Secret", Field(2, Field(1, "a") + Field(2, "hunter2")))}}) {
    const View masked = ViewOf(key, value, kMasked);
    EXPECT_TRUE(masked.is_masked) << value;
    EXPECT_THAT(masked.Text(), Not(HasSubstr("hunter2")));
    EXPECT_THAT(ViewOf(key, value, {.masks = true}).Text(), Not(HasSubstr("hunter2")));
    EXPECT_THAT(ViewOf(key, value, {.decodes = true}).Text(), HasSubstr("hunter2"));
  }
}

TEST(ViewTest, OtherValuesAreNotMasked) {
  for (const char* name :
       {"secretName", "token_ttl", "key", "bypass", "proxy_pass", "password_file"}) {
    EXPECT_FALSE(IsSecretName(name)) << name;
  }
  for (const char* value : {"http://db:5432/a@b", "use_token: true", R"({"secret":{"name":"a"}})",
                            "密码: 无", "the token has expired", "token-service:\n  port: 1",
                            "use Xq7Zk2Vb9Wm4Jt6Yh3Nc8Rd5Lf1Gp0Ks"}) {
    EXPECT_FALSE(ViewOf("k", value, kMasked).is_masked) << value;
  }
  EXPECT_EQ(MaskText("a: 1\npassword: |\n  x\nb: 2\n"), "a: 1\npassword: |\n  ********\nb: 2\n");
}

TEST(ViewTest, MaskingReadsALongLineOnce) {
  for (const char* piece : {"a", "://a/", "://", "a1/", "=", "a ", "a=", "\""}) {
    std::string line;
    while (line.size() < 300'000) line += piece;
    EXPECT_EQ(MaskText(line), line);  // quadratic time would exceed the test's limit
  }
}

TEST(ViewTest, DamagedValuesAreShownInSomeForm) {
  const std::vector<std::string> samples = {
      Object("v1", "ConfigMap",
             Field(1, Field(1, "n")) + Field(2, Field(1, "a") + Field(2, "pw: x\ny"))),
      R"({"a":[1,{"token":"x\ny"},"u://a:b@c\n"],"b":{}})", "pw: |\n x\r\nu://a:b@c\n"};
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): a repeatable test
  for (int round = 0; round < 6000; ++round) {
    const std::string& before = samples[random() % samples.size()];
    std::string after = before;
    for (int i = 0; i < 2; ++i) after[random() % after.size()] = before[random() % before.size()];
    const Comparison views = Compare("k", &before, &after, kMasked);
    ASSERT_EQ(std::ranges::equal(views.before.lines, views.after.lines, {}, &Line::compared,
                                 &Line::compared),
              before == after)
        << after;
  }
}

}  // namespace
}  // namespace stele::values
