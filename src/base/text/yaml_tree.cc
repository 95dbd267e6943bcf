#include "src/base/text/yaml_tree.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <istream>
#include <map>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/text/printable.h"
#include "src/base/text/utf8.h"
#include "src/base/text/yaml_input.h"
#include "src/base/text/yaml_pitfalls.h"

namespace stele::text {
namespace {

constexpr size_t kMaxNesting = 64;
constexpr int kMaxDocuments = 1000;
constexpr size_t kMaxLiteralListItems = 10'000;
constexpr size_t kMaxTreeBytes = 32 << 20;
// A literal text may be large, and has this much more for each of its bytes: enough for a node in
// every four.
constexpr size_t kTreeBytesPerLiteralByte = sizeof(Node) / 4 + 1;
constexpr char kIndentWithSpaces[] =
    "the line is indented with a tab or a no-break space; YAML allows only plain spaces";

// For each line, whether its indentation has something else than spaces.
std::vector<bool> BadlyIndentedLines(const std::string& text) {
  std::vector<bool> bad;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const size_t start = line.find_first_not_of(' ');
    bad.push_back(start != std::string::npos &&
                  (line[start] == '\t' || line.substr(start, 2) == "\xc2\xa0"));
  }
  return bad;
}

// yaml-cpp accepts a quote that is never closed if the text ends with a line break, and takes the
// rest of the file for the value. A comment at the end makes that an error.
std::string WithFinalComment(const std::string& text) {
  const size_t last = text.find_last_not_of(" \t");
  if (last == std::string::npos || text[last] != '\n') return text;
  return text.substr(0, last + 1) + "#";
}

// yaml-cpp gives the escapes \_ and \N as one byte of Latin-1 each. The file itself is UTF-8.
std::string WithEscapesInUtf8(std::string_view rest) {
  std::string text;
  while (!rest.empty()) {
    const cli::Rune rune = cli::DecodeRune(rest);
    if (!rune.valid) text += '\xc2';
    text += rest.substr(0, rune.length);
    rest.remove_prefix(rune.length);
  }
  return text;
}

struct Reading {
  const Expansion* expand = nullptr;  // without it, all text is literal
  bool is_as_written = false;
  bool is_first_only = false;
};

// The parser can be stopped only by an exception, so limits throw its ParserException.
class TreeBuilder final : public YAML::EventHandler {
 public:
  TreeBuilder(const std::string& text, const std::string& file, const Reading& reading,
              YamlInput& input, Report& report)
      : text_(text),
        input_(input),
        badly_indented_(BadlyIndentedLines(text)),
        file_(file),
        expand_(reading.expand),
        is_as_written_(reading.is_as_written),
        report_(report) {}

  std::vector<Node> TakeDocuments() { return std::move(documents_); }

  bool IsBadlyIndented(const YAML::Mark& mark) const {
    const auto line = static_cast<size_t>(mark.line);
    return line < badly_indented_.size() && badly_indented_[line];
  }

  void OnDocumentStart(const YAML::Mark& mark) override {
    // A stray comma makes yaml-cpp report empty documents without end.
    if (++document_count_ > kMaxDocuments) throw YAML::ParserException(mark, "unexpected text");
    anchors_.clear();
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const Collection* const parent = open_.empty() ? nullptr : &open_.back();
    if (expand_ == nullptr && anchor != YAML::NullAnchor) {
      Refuse(mark.line + 1, "& starts an anchor; put a value that starts with & in quotes");
    } else if (expand_ == nullptr && parent != nullptr && parent->key &&
               parent->key->kind == Node::Kind::kScalar) {
      Refuse(parent->key->line, PitfallOfMissingValue(From(parent->key_mark), parent->key->text));
    }
    Add({Node::Kind::kNull, mark.line + 1}, mark, anchor);
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end()) throw YAML::ParserException(mark, "an alias is inside its anchor");
    Charge(TreeBytes(found->second), mark);
    Add(found->second, mark, YAML::NullAnchor);
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    CheckStart(mark, tag);
    Node node = {Node::Kind::kScalar, mark.line + 1};
    const bool is_literal = ExpectsKey() || expand_ == nullptr;
    node.text = is_literal ? value : (*expand_)(value, node.line);
    node.is_plain = tag == "?";
    if (tag == "tag:yaml.org,2002:null") node.kind = Node::Kind::kNull;
    if (IsMergeTag(tag)) Override(node, tag == "!reset");
    if (expand_ == nullptr && !is_as_written_) {
      Refuse(node.line, PitfallOfScalar(From(mark), tag, value, InFlow()));
      if (tag != "tag:yaml.org,2002:binary") {
        node.text = WithEscapesInUtf8(value);
      } else if (!absl::Base64Unescape(value, &node.text)) {
        Refuse(node.line, "the text behind !!binary is not base64");
      }
    }
    Add(std::move(node), mark, anchor);
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value style) override {
    Open(Node::Kind::kList, mark, tag, anchor, style);
  }
  void OnSequenceEnd() override { Close(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    Open(Node::Kind::kMap, mark, tag, anchor, style);
  }
  void OnMapEnd() override { Close(); }

 private:
  // A list or a map whose end has not come yet.
  struct Collection {
    Node node;
    YAML::Mark mark;
    YAML::anchor_t anchor = YAML::NullAnchor;
    bool is_flow = false;
    std::optional<Node> key = {};  // waits for its value
    YAML::Mark key_mark = {};
    std::map<std::string, int> key_lines = {};
    std::vector<Node> merged = {};
    std::string tag = {};  // !override or !reset
  };

  bool ExpectsKey() const {
    return !open_.empty() && open_.back().node.kind == Node::Kind::kMap && !open_.back().key;
  }

  bool InFlow() const { return !open_.empty() && open_.back().is_flow; }

  std::string_view From(const YAML::Mark& mark) const {
    return std::string_view(text_).substr(std::min(text_.size(), static_cast<size_t>(mark.pos)));
  }

  void Refuse(int line, Pitfall pitfall) {
    if (pitfall && !is_as_written_) report_.Error({file_, line}, std::string(*pitfall));
  }

  void Charge(size_t bytes, const YAML::Mark& mark) {
    bytes_ += bytes;
    const size_t extra = expand_ == nullptr ? kTreeBytesPerLiteralByte * text_.size() : 0;
    if (bytes_ <= kMaxTreeBytes + extra) return;
    throw YAML::ParserException(mark, "the file is too large with aliases and variables expanded");
  }

  bool IsMergeTag(const std::string& tag) const {
    return expand_ != nullptr && (tag == "!override" || tag == "!reset");
  }

  static void Override(Node& node, bool resets) {
    if (resets) node = {Node::Kind::kNull, node.line};
    node.overrides = true;
  }

  void CheckStart(const YAML::Mark& mark, const std::string& tag) {
    if (is_as_written_) return;
    const bool in_block = !open_.empty() && !open_.back().is_flow;
    if (in_block && IsBadlyIndented(mark)) throw YAML::ParserException(mark, kIndentWithSpaces);
    if (tag.size() > 1 && !tag.starts_with("tag:yaml.org,2002:") && !IsMergeTag(tag)) {
      report_.Error({file_, mark.line + 1},
                    "YAML tags are not supported; put a value that starts with ! in quotes");
    }
  }

  void Open(Node::Kind kind, const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
            YAML::EmitterStyle::value style) {
    CheckStart(mark, tag);
    if (open_.size() == kMaxNesting) throw YAML::ParserException(mark, "nested more than 64 deep");
    open_.push_back({{kind, mark.line + 1}, mark, anchor, style == YAML::EmitterStyle::Flow});
    if (IsMergeTag(tag)) open_.back().tag = tag;
  }

  void Close() {
    Collection done = std::move(open_.back());
    open_.pop_back();
    // The map's own keys win over merged ones, and earlier merged ones over later ones.
    for (Node& entry : done.merged) {
      if (done.key_lines.emplace(entry.key, entry.line).second) {
        done.node.children.push_back(std::move(entry));
      }
    }
    if (!done.tag.empty()) Override(done.node, done.tag == "!reset");
    Add(std::move(done.node), done.mark, done.anchor);
  }

  void Add(Node node, const YAML::Mark& mark, YAML::anchor_t anchor) {
    input_.NoteProgress();
    Charge(sizeof(node) + node.text.size(), mark);
    if (anchor != YAML::NullAnchor) {
      Charge(TreeBytes(node), mark);
      anchors_[anchor] = node;
    }
    if (open_.empty()) {
      if (node.kind != Node::Kind::kNull) documents_.push_back(std::move(node));
    } else if (open_.back().node.kind == Node::Kind::kList) {
      open_.back().node.children.push_back(std::move(node));
      if (expand_ == nullptr && open_.back().node.children.size() > kMaxLiteralListItems) {
        throw YAML::ParserException(mark,
                                    "the list is too long; put a value in quotes or a | block");
      }
    } else if (ExpectsKey()) {
      open_.back().key = std::move(node);
      open_.back().key_mark = mark;
    } else {
      AddEntry(open_.back(), std::move(node));
    }
  }

  void AddEntry(Collection& map, Node value) {
    const Node key = *std::exchange(map.key, std::nullopt);
    const Location where = {file_, key.line};
    if (key.kind != Node::Kind::kScalar) {
      return report_.Error(where, "a key must be text; put it in quotes");
    }
    if (is_as_written_) return Append(map, key, std::move(value));
    if (key.text.find("\xc2\xa0") != std::string::npos) {
      report_.Error(where, "the key has a no-break space; replace it with a plain space");
    } else if (key.text == "<<") {
      if (value.kind != Node::Kind::kList) return Merge(map, std::move(value), where);
      for (Node& source : value.children) Merge(map, std::move(source), where);
    } else if (const auto [first, is_new] = map.key_lines.emplace(key.text, key.line); !is_new) {
      report_.Error(where, absl::StrCat("key ", Quoted(key.text), " is already in line ",
                                        first->second, "; keep one of the two"));
    } else {
      Append(map, key, std::move(value));
    }
  }

  static void Append(Collection& map, const Node& key, Node value) {
    value.key = key.text;
    value.line = key.line;
    map.node.children.push_back(std::move(value));
  }

  void Merge(Collection& map, Node source, const Location& where) {
    if (source.kind != Node::Kind::kMap) {
      return report_.Error(where, "<< needs a map or a list of maps, such as *defaults");
    }
    for (Node& entry : source.children) map.merged.push_back(std::move(entry));
  }

  const std::string& text_;
  YamlInput& input_;
  const std::vector<bool> badly_indented_;
  const std::string& file_;
  const Expansion* const expand_;
  const bool is_as_written_;
  Report& report_;
  std::vector<Collection> open_;
  std::map<YAML::anchor_t, Node> anchors_;
  std::vector<Node> documents_;
  int document_count_ = 0;
  size_t bytes_ = 0;
};

std::optional<std::vector<Node>> ParseDocuments(const std::string& text, const std::string& file,
                                                const Reading& reading, Report& report) {
  YamlInput input(WithFinalComment(text));
  TreeBuilder builder(text, file, reading, input, report);
  try {
    std::istream stream(&input);
    YAML::Parser parser(stream);
    while (parser.HandleNextDocument(builder) && !reading.is_first_only) {
    }
  } catch (const YAML::Exception& error) {
    // Behind a colon, yaml-cpp quotes the file, which may have secrets.
    std::string message = error.msg.substr(0, error.msg.find(": "));
    if (message == YAML::ErrorMsg::EOF_IN_SCALAR) message = "a quote above is never closed";
    if (message == YAML::ErrorMsg::MAP_VALUE || message == YAML::ErrorMsg::END_OF_MAP) {
      message += "; check the indentation, and put values that contain \": \" in quotes";
    }
    if (text.find(":\xc2\xa0") != std::string::npos) {
      message += "; a colon is followed by a no-break space, where YAML needs a plain one";
    }
    if (text.starts_with("```")) message = "remove the Markdown fence (```) around the file";
    if (builder.IsBadlyIndented(error.mark)) message = kIndentWithSpaces;
    if (!input.is_cut()) {
      report.Error({file, error.mark.line + 1}, "invalid YAML: " + message);
      return std::nullopt;
    }
  }
  if (!input.is_cut()) return builder.TakeDocuments();
  report.Error({file}, "a value, list or map is too large to read as YAML; use JSON");
  return std::nullopt;
}

}  // namespace

size_t TreeBytes(const Node& node) {
  size_t bytes = sizeof(node) + node.key.size() + node.text.size();
  for (const Node& child : node.children) bytes += TreeBytes(child);
  return bytes;
}

std::optional<std::vector<Node>> ParseYaml(const std::string& text, const std::string& file,
                                           const Expansion& expand, Report& report) {
  return ParseDocuments(text, file, {.expand = &expand}, report);
}

std::optional<std::vector<Node>> ParseLiteralYaml(const std::string& text, const std::string& file,
                                                  Report& report) {
  return ParseDocuments(text, file, {}, report);
}

absl::StatusOr<std::vector<Node>> ParseYamlAsWritten(const std::string& text,
                                                     const std::string& file, bool is_first_only) {
  Report report;
  std::optional<std::vector<Node>> documents =
      ParseDocuments(text, file, {.is_as_written = true, .is_first_only = is_first_only}, report);
  if (!documents || !report.status().ok()) return report.status();
  return *std::move(documents);
}

}  // namespace stele::text
