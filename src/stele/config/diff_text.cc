#include "src/stele/config/diff_text.h"

#include <algorithm>
#include <cstddef>
#include <dtl/dtl.hpp>
#include <optional>
#include <unordered_map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/base/text/printable.h"
#include "src/base/text/utf8.h"
#include "src/command/terminal.h"

namespace stele::history {
namespace {

constexpr std::size_t kContextLines = 3;
// The search for the shortest diff takes quadratic time. With more lines between the first and the
// last difference, all of them are shown as replaced.
constexpr std::size_t kComparedLinesMax = 4000;

using values::Line;
using values::Lines;

struct DiffLine {
  char mark;  // ' ', '-' or '+'
  const Line* line;
};

std::vector<DiffLine> CompareLines(const Lines& before, const Lines& after) {
  const auto [old_first, new_first] =
      std::ranges::mismatch(before, after, {}, &Line::compared, &Line::compared);
  auto old_end = before.end();
  auto new_end = after.end();
  while (old_end != old_first && new_end != new_first &&
         old_end[-1].compared == new_end[-1].compared) {
    --old_end;
    --new_end;
  }
  std::vector<DiffLine> lines;
  const auto add_all = [&lines](char mark, auto first, auto end) {
    for (; first != end; ++first) lines.push_back({mark, &*first});
  };
  add_all(' ', after.begin(), new_first);
  auto old_line = old_first;
  auto new_line = new_first;
  const auto differing = static_cast<std::size_t>((old_end - old_first) + (new_end - new_first));
  if (old_first != old_end && new_first != new_end && differing <= kComparedLinesMax) {
    std::unordered_map<std::string_view, std::size_t> numbers;
    const auto numbered = [&numbers](auto first, auto end) {
      std::vector<std::size_t> sequence;
      for (; first != end; ++first) {
        sequence.push_back(numbers.emplace(first->compared, numbers.size()).first->second);
      }
      return sequence;
    };
    dtl::Diff<std::size_t> diff(numbered(old_first, old_end), numbered(new_first, new_end));
    diff.compose();
    for (const auto& [number, edit] : diff.getSes().getSequence()) {
      if (edit.type == dtl::SES_DELETE) {
        lines.push_back({'-', &*old_line++});
      } else {
        lines.push_back({edit.type == dtl::SES_ADD ? '+' : ' ', &*new_line++});
        if (edit.type == dtl::SES_COMMON) ++old_line;
      }
    }
  }
  add_all('-', old_line, old_end);
  add_all('+', new_line, new_end);
  add_all(' ', new_end, after.end());
  // In each run of changes, removals come first.
  for (auto run = lines.begin(); run != lines.end();) {
    const auto end = std::find_if(run, lines.end(), [](DiffLine line) { return line.mark == ' '; });
    std::stable_partition(run, end, [](DiffLine line) { return line.mark == '-'; });
    run = end == lines.end() ? end : end + 1;
  }
  return lines;
}

// Most values have no final line feed, so its absence is noted only if `notes_line_feed`.
std::string Hunks(const std::vector<DiffLine>& lines, bool notes_line_feed) {
  std::vector<bool> is_shown(lines.size());
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].mark == ' ') continue;
    const std::size_t end = std::min(i + kContextLines + 1, lines.size());
    for (std::size_t near = i - std::min(i, kContextLines); near < end; ++near) {
      is_shown[near] = true;
    }
  }
  std::string text;
  std::size_t old_lines = 0;  // before `i`
  std::size_t new_lines = 0;
  for (std::size_t i = 0; i < lines.size();) {
    const bool is_hunk = is_shown[i];
    const std::size_t old_before = old_lines;
    const std::size_t new_before = new_lines;
    std::string body;
    for (; i < lines.size() && is_shown[i] == is_hunk; ++i) {
      old_lines += lines[i].mark == '+' ? 0 : 1;
      new_lines += lines[i].mark == '-' ? 0 : 1;
      if (!is_hunk) continue;
      std::string_view line = lines[i].line->shown;
      const bool has_line_feed = line.ends_with('\n');
      if (has_line_feed) line.remove_suffix(1);
      body.append(1, lines[i].mark).append(cli::PrintableLines(line)).push_back('\n');
      if (!has_line_feed && notes_line_feed) body += "\\ No newline at end of value\n";
    }
    if (!is_hunk) continue;
    const auto span = [](std::size_t first, std::size_t end) {
      return absl::StrCat(first + (end == first ? 0 : 1), ",", end - first);
    };
    absl::StrAppend(&text, "@@ -", span(old_before, old_lines), " +", span(new_before, new_lines),
                    " @@\n", body);
  }
  return text;
}

std::string Heading(absl::string_view mark, const std::string& key, const std::string& label,
                    const std::optional<mvccpb::KeyValue>& kv, const values::View& view) {
  std::string text = absl::StrCat(mark, " ", text::Printable(key), "\t", label);
  if (!kv) return text + ", does not exist\n";
  if (kv->value().empty()) text += ", empty";
  if (view.form == values::Form::kHex) {
    absl::StrAppend(&text, ", ", kv->value().size(), " bytes in hex");
  }
  if (view.is_masked) text += ", secrets masked";
  if (kv->lease() != 0) absl::StrAppendFormat(&text, ", lease %x", kv->lease());
  return text + "\n";
}

}  // namespace

bool IsPlainText(std::string_view bytes) {
  constexpr std::u32string_view kSpaces = U"\n\t\u00a0\u2002\u2003\u2007\u2009\u202f\u3000";
  while (!bytes.empty()) {
    const cli::Rune rune = cli::DecodeRune(bytes);
    const bool is_space = kSpaces.find(rune.code_point) != std::u32string_view::npos;
    if (!rune.valid || (!is_space && !cli::IsPrintable(rune.code_point))) return false;
    bytes.remove_prefix(rune.length);
  }
  return true;
}

std::string UnifiedDiff(const client::KeyChange& change, const DiffLabels& labels,
                        const values::ViewOptions& options) {
  const auto [before, after, left_out] =
      values::Compare(change.key(), change.before ? &change.before->value() : nullptr,
                      change.after ? &change.after->value() : nullptr, options);
  const bool ends_differ =
      !before.lines.empty() && !after.lines.empty() &&
      before.lines.back().shown.ends_with('\n') != after.lines.back().shown.ends_with('\n');
  return Heading("---", change.key(), labels.before, change.before, before) +
         Heading("+++", change.key(), labels.after, change.after, after) +
         Hunks(CompareLines(before.lines, after.lines), ends_differ) +
         (left_out.empty() ? "" : absl::StrCat("\\ Not shown: ", left_out, "\n"));
}

}  // namespace stele::history
