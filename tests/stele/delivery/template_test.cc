#include "src/stele/delivery/template.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace stele::delivery {
namespace {

using testing::HasSubstr;

// The output or the error.
std::string Rendered(const std::string& text) {
  const Snapshot snapshot = {.keys = {{"a.b", "<\"{{key x}}\">"},
                                      {"debug", "off\n"},
                                      {"tls", "Yes"},
                                      {"sites/one/backend", "web"},
                                      {"sites/one/port", "1"},
                                      {"sites/two/backend", "none"},
                                      {"sites/two/port", "2"}},
                             .services = {{.path = {"db", "i"}, .host = "fd00::1", .port = 5},
                                          {.path = {"web", "i1"}, .host = "10.0.0.1", .port = 80},
                                          {.path = {"web", "i2"}, .host = "10.0.0.2", .port = 80}}};
  const absl::StatusOr<Template> parsed = Template::Parse(text, "t");
  const absl::StatusOr<std::string> output =
      parsed.ok() ? parsed->Render(snapshot) : parsed.status();
  return output.ok() ? *output : std::string(output.status().message());
}

TEST(TemplateTest, ValuesAreNeitherEscapedNorExpanded) {
  EXPECT_EQ(Rendered("{{key a.b}} {{ json a.b }}{{! note }}"),
            R"(<"{{key x}}"> "<\"{{key x}}\">")");
  EXPECT_EQ(Rendered("{{=<% %>=}}{{x}} <%key tls%>"), "{{x}} Yes");
}

TEST(TemplateTest, Conditions) {
  EXPECT_EQ(Rendered("{{#has x}}{{key x}}{{/has x}}{{^has x}}default{{/has x}}"), "default");
  EXPECT_EQ(Rendered("{{#enabled debug}}D{{/enabled debug}}{{#enabled tls}}T{{/enabled tls}}"),
            "T");
}

TEST(TemplateTest, Lists) {
  EXPECT_EQ(Rendered("{{#service web}}\n{{address}}\n{{/service web}}\n"),
            "10.0.0.1:80\n10.0.0.2:80\n");
  EXPECT_EQ(
      Rendered("{{#keys sites/one}}{{name}}={{json .}}{{^last}},{{/last}}{{/keys sites/one}}"),
      R"(backend="web",port="1")");
  EXPECT_EQ(Rendered("{{#folders sites}}{{name}}:{{key ./port}}{{#service ./backend}} {{host}}"
                     "{{/service ./backend}};{{/folders sites}}"),
            "one:1 10.0.0.1 10.0.0.2;two:2;");
  EXPECT_EQ(Rendered("{{#services}}{{#instances}}{{name}}={{address}} {{/instances}}{{/services}}"),
            "db=[fd00::1]:5 web=10.0.0.1:80 web=10.0.0.2:80 ");
}

TEST(TemplateTest, MistakesAreErrorsAndNotEmptyText) {
  EXPECT_THAT(Rendered("{{key typo}}"), HasSubstr("no key \"typo\""));
  EXPECT_THAT(Rendered("\n{{#has x}}{{adress}}{{/has x}}"),
              HasSubstr("t:2: unknown tag \"adress\""));
  EXPECT_THAT(Rendered("\n\n{{#service web}}{{/service}}"), HasSubstr("t:3: Unclosed section"));
  EXPECT_THAT(Rendered("{{service web}}"), HasSubstr("is a section"));
  EXPECT_THAT(Rendered("{{#key tls}}{{/key tls}}"), HasSubstr("is not a section"));
  EXPECT_THAT(Rendered("{{key}}"), HasSubstr("needs a name"));
  EXPECT_THAT(Rendered("{{port}}"), HasSubstr("not in a section"));
  EXPECT_THAT(Rendered("{{key ./port}}"), HasSubstr("needs a section"));
  EXPECT_THAT(Rendered("{{>key tls}}"), HasSubstr("unknown tag"));
  EXPECT_THAT(Rendered("{{#enabled a.b}}{{/enabled a.b}}"), HasSubstr("true or false"));
  EXPECT_THAT(Rendered("a {{"), HasSubstr("Unclosed tag"));
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "{{#keys}}";
  EXPECT_THAT(Rendered(deep), HasSubstr("open sections"));
}

}  // namespace
}  // namespace stele::delivery
