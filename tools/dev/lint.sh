# shellcheck shell=bash
# ./dev format and ./dev lint. Sourced by ./dev.

# CI lints the files that were added after this commit.
readonly LINT_BASE=5146d83
readonly LINT_JS_PACKAGES=(eslint@10.17.0 @eslint/js@10.0.1 globals@17.16.0 typescript@7.1.2)

own_sources() { find src examples tests bench tools -name '*.cc' -o -name '*.h' | sort; }

format() {
  bootstrap
  case ${1:-} in
    --check) own_sources | xargs clang-format --dry-run --Werror && echo "Formatted as it should be." ;;
    '') own_sources | xargs clang-format -i ;;
    *) fail "format: unknown option '$1'; see ./dev help" ;;
  esac
}

# What only `lint` needs: headers to build a plugin of clang-tidy's that spares it the system's.
lint_plugin() {
  local plugin=build/lint/own_code.so source=cmake/lint/own_code.cc include=/usr/lib/llvm-22/include
  [[ -d $include/clang && -d $include/llvm ]] || tools/dev/install_packages libclang-22-dev llvm-22-dev
  [[ $plugin -nt $source ]] && return
  mkdir -p build/lint
  step "Compiling $plugin" ccache c++ -std=c++23 -O1 -fPIC -fno-rtti -isystem "$include" \
    -c "$source" -o "$plugin.o"
  c++ -shared "$plugin.o" -o "$plugin"
}

prepare_tidy() {
  configure
  lint_plugin
  build stele_generated
}

# tidy [FILE...]: clang-tidy on these source files, or on all. Needs prepare_tidy.
tidy() {
  local database=build/$preset/lint
  mkdir -p "$database"
  say "clang-tidy"
  local start=$SECONDS
  python3 -B tools/dev/tidy.py "build/$preset/compile_commands.json" "$database" "$(tools/dev/job_count)" "$@" ||
    fail "clang-tidy has found something"
  say "Nothing found, $((SECONDS - start)) s"
}

# Installs LINT_JS_PACKAGES in build/lint/js, and again when the list has changed.
install_js_linters() {
  local target=build/lint/js
  [[ ! -f $target/version || $(<"$target/version") != "${LINT_JS_PACKAGES[*]}" ]] || return 0
  mkdir -p "$target"
  step "Installing in $target: ${LINT_JS_PACKAGES[*]}" npm install --prefix "$target" \
    --save-exact --no-package-lock --ignore-scripts --no-audit --no-fund "${LINT_JS_PACKAGES[@]}"
  echo "${LINT_JS_PACKAGES[*]}" >"$target/version"
}

# lint_js FILE...: ESLint on these files, and tsc on those outside tests/.
lint_js() {
  install_js_linters
  local modules=$PWD/build/lint/js/node_modules file typed=()
  for file; do
    [[ $file == tests/* ]] || typed+=("$file")
  done
  NODE_PATH=$modules step eslint "$modules/.bin/eslint" --config tools/dev/eslint.config.cjs --max-warnings 0 "$@"
  # tsc does not take both a tsconfig.json and file names, but it does read options from a file.
  ((${#typed[@]} == 0)) || step tsc "$modules/.bin/tsc" @tools/dev/tsc_options.txt "${typed[@]}"
}

# The later names of LINT_BASE's files. A file that was moved and also changed much over time looks
# new in one diff, so the commits are followed one by one.
moved_files() {
  awk -F'\t' 'NF == 1 { old[$1] } NF == 3 && $2 in old { old[$3]; print $3 }' \
    <(git ls-tree -r --name-only "$LINT_BASE") \
    <(git log --reverse --topo-order -M -l0 --diff-filter=R --name-status --format= "$LINT_BASE..")
}

# The files added after LINT_BASE, committed or not, without those that were only moved.
new_files() {
  git diff -M -l0 --diff-filter=A --name-only "$LINT_BASE" | grep -vxFf <(moved_files)
  git ls-files --others --exclude-standard
}

# lint_name FILE: the file's name, with the extension that its #! line implies.
lint_name() {
  local first=
  [[ ! -f $1 ]] || first=$(head -c 100 "$1" | tr -d '\0' | sed -n 1p)
  case $first in
    '#!'*python*) echo "$1.py" ;;
    '#!'*node*) echo "$1.js" ;;
    '#!'*[/\ ]sh | '#!'*[/\ ]sh\ * | '#!'*[/\ ]bash*) echo "$1.sh" ;;
    *) echo "$1" ;;
  esac
}

lint_new() {
  git cat-file -e "$LINT_BASE^{commit}" 2>/dev/null ||
    fail "lint --new needs the git history back to $LINT_BASE to know which files are new." \
      "In a shallow clone, run git fetch --unshallow"
  local file cxx=() sources=() python=() typed=() scripts=() javascript=()
  while IFS= read -r file; do
    case $(lint_name "$file") in
      */corpus/*) ;;
      *.h) cxx+=("$file") ;;
      *.cc) cxx+=("$file") sources+=("$file") ;;
      *.py)
        python+=("$file")
        [[ $file == tests/* ]] || typed+=("$file")
        ;;
      *.js) javascript+=("$file") ;;
      *.sh) scripts+=("$file") ;;
    esac
  done < <(new_files)
  ((${#javascript[@]} == 0)) || require_node
  # clang-tidy's preparation uses one CPU, so the other linters run beside it.
  local log=build/lint/others.log code=0
  mkdir -p build/lint
  {
    ((${#cxx[@]} == 0)) || step clang-format clang-format --dry-run --Werror "${cxx[@]}"
    ((${#python[@]} == 0)) || step flake8 flake8 --max-line-length=100 "${python[@]}"
    ((${#typed[@]} == 0)) || step mypy env MYPYPATH=tests/process/harness/python mypy --strict \
      --scripts-are-modules --follow-imports=silent --cache-dir=build/mypy "${typed[@]}"
    ((${#javascript[@]} == 0)) || lint_js "${javascript[@]}"
    # SC2154: the scripts that ./dev sources share variables.
    ((${#scripts[@]} == 0)) || step shellcheck shellcheck -x --exclude=SC2154 "${scripts[@]}"
  } >"$log" 2>&1 &
  local others=$!
  ((${#sources[@]} == 0)) || prepare_tidy
  wait "$others" || code=$?
  cat "$log"
  ((code == 0)) || return "$code"
  ((${#sources[@]} == 0)) || tidy "${sources[@]}"
}

lint() {
  bootstrap
  if [[ ${1:-} == --new ]]; then
    lint_new
  else
    prepare_tidy
    tidy "$@"
  fi
}
