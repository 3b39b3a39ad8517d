# `make` lists the targets. Every target sets up what it needs first, so a fresh clone needs no step before it.

VENV    := .venv
BIN     := $(VENV)/bin
SERVE_READY := $(VENV)/.serve-ready
READY   := $(VENV)/.ready
KERBEROS_READY := $(VENV)/.kerberos-ready
MIN     := 3.11
LISTEN  ?= 127.0.0.1:9093
SERVE   ?= --listen $(LISTEN) --register 9990=4.0
TESTS   :=
AREA    :=
MARKERS :=
BENCH   ?=
FIGURES ?= build/bench.json
PEERS   := $(VENV)/bench-peers
ZIG     := $(VENV)/zig
SPHINX  := $(VENV)/sphinx
PLOTS   := $(VENV)/plots
PUBLISH := $(VENV)/publish
PUBLISHING := twine==7.0.0 zizmor==1.33.1 check-jsonschema==0.40.0
KERBEROS := gssapi==1.12.0 decorator==5.3.2
# The files keep their order. Sorted by their number of tests, those with a few long ones would come last.
SHARED  := --numprocesses auto --maxprocesses 4 --dist loadfile --no-loadscope-reorder
# The groups of tests. Without AREA, pytest gets no path, and runs them all.
AREAS   := $(filter-out bench support,$(patsubst tests/%/__init__.py,%,$(sort $(wildcard tests/*/__init__.py))))
AREA_PATHS = $(foreach area,$(AREA),tests/$(or $(filter $(area),$(AREAS)),$(error AREA=$(area): expected one of $(AREAS))))
NATIVE  := kafkaproto/backends/native/_native.abi3.so

# Empty where no interpreter is new enough. Each is run, since a name on the path need not work.
find_python = for p in $(PYTHON) python3 python3.14 python3.13 python3.12 python3.11 python; do \
	$$p -c 'import sys; sys.exit(sys.version_info < tuple(map(int, "$(MIN)".split("."))))' 2>/dev/null \
	&& { command -v $$p; break; }; done

.DEFAULT_GOAL := help

# The tests start hundreds of processes. Without stored bytecode, each would compile the source again.
unexport PYTHONDONTWRITEBYTECODE

# The groups of `make help`. Each target's text is the comment after its ##.
DAILY_WORK := setup serve test lint fmt generate docs clean help
LONG_TESTS := test-extended soak bench long
RELEASING  := dist workflows pictures schemas lock
.PHONY: force $(DAILY_WORK) $(LONG_TESTS) $(RELEASING)

# $(call list_targets,TITLE,TARGETS)
list_targets = echo "$(1):"; for target in $(2); do \
	awk -F ':.*\#\# ' -v target=$$target '$$1 == target {printf "  make %-15s %s\n", $$1, $$2}' $(firstword $(MAKEFILE_LIST)); done

help: ## list the targets
	@$(call list_targets,Daily work,$(DAILY_WORK)); echo
	@$(call list_targets,Long tests,$(LONG_TESTS)); echo
	@$(call list_targets,Releases,$(RELEASING))

setup: $(READY) $(NATIVE) ## create .venv with the locked dependencies and this project, and build the codec in C

# $(call pip_install,ARGUMENTS): install into the virtual environment, with uv if there is one. An environment that uv created lacks pip.
pip_install = { uv=$$(command -v uv || true); \
	if [ -n "$$uv" ]; then "$$uv" pip install --quiet --python $(BIN)/python $(1); \
	else $(BIN)/python -c 'import pip' 2>/dev/null || $(BIN)/python -m ensurepip >&2; \
		$(BIN)/python -m pip install --quiet --disable-pip-version-check $(1); fi; }

# A virtual environment holds absolute paths: one that was moved or copied along is recreated.
ifneq ($(shell cat $(SERVE_READY) 2>/dev/null),$(CURDIR))
$(SERVE_READY): force
endif
$(SERVE_READY): requirements-serve.lock requirements.lock pyproject.toml
	@set -eu; \
	uv=$$(command -v uv || true); \
	python=$$($(find_python)) || true; \
	if [ -n "$$uv" ]; then \
		echo "make: creating $(VENV) with uv and $${python:-Python $(MIN)}" >&2; \
		"$$uv" venv --quiet --clear --python "$${python:-$(MIN)}" $(VENV); \
	elif [ -n "$$python" ]; then \
		echo "make: creating $(VENV) with $$python" >&2; \
		"$$python" -m venv --clear $(VENV) || { \
			echo "make: $$python can't create a virtual environment (on Debian: apt-get install python3-venv)" >&2; exit 1; }; \
	else \
		echo "make: no Python $(MIN) or later found; install one, or name it: make PYTHON=/path/to/python3" >&2; exit 1; \
	fi
	@echo "make: installing the locked dependencies of the commands into $(VENV)" >&2
	@$(call pip_install,--require-hashes -r requirements-serve.lock)
	@echo "make: installing this project$(if $(KAFKAPROTO_PURE),, and compiling its codec in C)" >&2
	@$(call pip_install,--no-deps --no-build-isolation -e .)
	@printf '%s\n' '$(CURDIR)' > $@
	@echo "make: the commands are in $(BIN)" >&2

# This only adds packages, so the mock of make serve may keep running.
$(READY): $(SERVE_READY)
	@echo "make: installing the locked dependencies of the tests and lint into $(VENV); this may take a few minutes" >&2
	@$(call pip_install,--require-hashes -r requirements.lock)
	@touch $@

# Where it can't be built there is no such file, so that each target tries again.
$(NATIVE): $(wildcard kafkaproto/backends/native/*.[ch]) scripts/native/compiling.py | $(SERVE_READY)
	@$(BIN)/python -m scripts.native

# $(call install,DIRECTORY,PACKAGES): install one target's packages into their own directory.
install = $(call pip_install,--target $(1) $(2))
# The same, unless the directory exists.
install_once = [ -d $(1) ] || { echo "make: installing what this needs into $(1)"; $(call install,$(1),$(2)); } || { rm -rf $(1); exit 1; }

serve: $(SERVE_READY) $(NATIVE) ## run the mock controller on 127.0.0.1:9093 with one stale registration (SERVE="options", LISTEN=host:port)
	@exec $(BIN)/mock-controller $(SERVE)

# $(call run_tests,MARKERS): test files are distributed among processes. With TESTS a single one runs, as -s and --pdb need.
run_tests = $(BIN)/pytest $(or $(TESTS),$(SHARED) -m "$(or $(MARKERS),$(1))" $(AREA_PATHS))

test: setup ## run the quick tests, with a fixed seed (AREA=mock runs one directory of tests/, or TESTS="paths or options" any tests)
	$(call run_tests,not extended)

test-extended: $(KERBEROS_READY) ## run the slow tests, and those with real nodes, other languages and the browser (AREA or TESTS)
	$(call run_tests,extended and not soak_only)

# Where CI is true, a test that lacks Java or another program fails instead of being skipped.
soak: setup ## run the randomized tests at full size on a new seed, and the longest tests (AREA or TESTS)
	@export KAFKAPROTO_SEED=$${KAFKAPROTO_SEED:-$$($(BIN)/python -c 'import random; print(random.getrandbits(32))')}; \
		CI=true PYTEST_TIMEOUT=0 KAFKAPROTO_ROUNDS=$${KAFKAPROTO_ROUNDS:-20} \
		$(call run_tests,soak) -rfEsP --hypothesis-seed=$$KAFKAPROTO_SEED

# The extra is not in the lock file, since it needs MIT Kerberos's headers. Without optimization it compiles much faster.
$(KERBEROS_READY): | setup
	@! command -v krb5-config >/dev/null || { echo "make: compiling the extra kerberos"; export CFLAGS="-O0 -g0"; \
		$(call pip_install,$(KERBEROS)) && touch $@; }

lint: setup ## ruff, mypy, import layers, drift of generated files
	$(BIN)/ruff check
	$(BIN)/ruff format --check
	$(BIN)/mypy
	$(BIN)/lint-imports
	$(BIN)/python -m kafkaproto.generate --check
	$(BIN)/python -m scripts.generate_help_facts --check
	$(BIN)/python -m scripts.generate_mock --check
	$(BIN)/python -m scripts.generate_schemas --check
	$(BIN)/python -m tests.everyfault.long_forms.pages --check

fmt: setup ## format the code and sort its imports
	$(BIN)/ruff check --fix --exit-zero
	$(BIN)/ruff format

generate: setup ## regenerate the message classes from schemas/, types and pages of the mock, and the pages of results
	$(BIN)/python -m kafkaproto.generate
	$(BIN)/python -m scripts.generate_help_facts
	$(BIN)/python -m scripts.generate_mock
	$(BIN)/python -m scripts.generate_schemas
	$(BIN)/python -m tests.everyfault.long_forms.pages

bench: setup ## run the benchmarks, into build/bench.json (BENCH="options" as --only codec, FIGURES=docs/bench.json to keep them)
	@set -eu; [ -d $(PEERS) ] || { \
		echo "make: installing the codecs to compare with into $(PEERS)"; \
		$(call install,$(PEERS),-r tests/bench/peers.txt); \
	} || { rm -rf $(PEERS); echo "make: they can't be installed, so their rows are left out" >&2; }
	@mkdir -p build
	$(BIN)/python -m tests.bench --json $(FIGURES) $(BENCH)

# $(call argument,OPTION,VARIABLE). Only the command line counts, since an environment may have NAME for other reasons.
argument = $(if $(filter command line,$(origin $(2))),'$(1)=$(subst ','\'',$(value $(2)))')

long: setup ## list the programs that publish results or take hours, or run one (NAME=name, ENTRIES="arguments")
	@exec $(BIN)/python -m scripts.long_forms $(call argument,--name,NAME) $(call argument,--entries,ENTRIES)

docs: setup ## write the documentation as a site, build/site/index.html
	@[ ! scripts/site/requirements.txt -nt $(SPHINX) ] || rm -rf $(SPHINX)
	@$(call install_once,$(SPHINX),-r scripts/site/requirements.txt)
	PYTHONPATH=$(SPHINX) $(BIN)/python -m scripts.site

pictures: setup ## retake the pictures in docs, and draw the plots of docs/bench.json
	@$(call install_once,$(PLOTS),matplotlib==3.11.2)
	PYTHONPATH=$(PLOTS) $(BIN)/python -m scripts.site.plots
	$(BIN)/python -m scripts.site.demo_picture
	KAFKAPROTO_PICTURES=docs/pictures $(BIN)/pytest -q tests/mock/control/test_page.py tests/everyfault/report/test_page.py \
		tests/everyfault/interop/test_guide_service.py::test_service_that_commits_first_loses_a_record

dist: setup ## build the sdist and wheels into dist/ (KAFKAPROTO_PURE=1 only the wheel without C)
	@rm -rf dist; $(if $(KAFKAPROTO_PURE),,$(call install_once,$(ZIG),ziglang==0.17.1))
	@$(call install_once,$(PUBLISH),$(PUBLISHING))
	$(BIN)/python -m hatchling build --target sdist --directory dist
	PYTHONPATH=$(ZIG) $(BIN)/python -m scripts.native.wheels dist
	PYTHONPATH=$(PUBLISH) $(BIN)/python -m twine check --strict dist/*

workflows: setup ## check the workflows, also that of the guide to every-fault, and the action for CI, which needs Go
	@$(call install_once,$(PUBLISH),$(PUBLISHING))
	@[ -x $(PUBLISH)/bin/actionlint ] || GOBIN="$(CURDIR)/$(PUBLISH)/bin" go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
	$(PUBLISH)/bin/actionlint
	sed -n '/^```yaml/,/^```$$/{/^```/!p;}' docs/guides/testing/delivery.md | $(PUBLISH)/bin/actionlint -
	$(PUBLISH)/bin/zizmor --offline --quiet --pedantic .github action.yml
	PYTHONPATH=$(PUBLISH) $(BIN)/python -m check_jsonschema --builtin-schema vendor.github-workflows .github/workflows/*.yml
	PYTHONPATH=$(PUBLISH) $(BIN)/python -m check_jsonschema --builtin-schema vendor.github-actions action.yml

schemas: setup ## import the definitions and facts of a release: KAFKA=x.y.z (DRY_RUN=1 only shows what would change)
	@[ -n "$(KAFKA)" ] || { echo "make: say which release, as in: make schemas KAFKA=4.4.0" >&2; exit 2; }
	$(BIN)/python -m scripts.import_release $(KAFKA) $(if $(DRY_RUN),--dry-run)
	$(if $(DRY_RUN),,$(BIN)/python -m scripts.import_release.config_history)

# $(call write_lock,FILE,CONTENT,OPTIONS)
write_lock = { echo '\# $(2), for any platform and Python $(MIN) or later. Written by make lock; not edited by hand.'; \
	"$$uv" pip compile --quiet --universal --python-version $(MIN) --generate-hashes --no-header --no-annotate \
		--no-emit-index-url --no-emit-find-links --extra control $(3) pyproject.toml; } > $(1).new; mv $(1).new $(1)

lock: setup ## regenerate the lock files with the newest versions that pyproject.toml allows
	@set -eu; \
	uv=$$(command -v uv || true); \
	[ -n "$$uv" ] || { $(call pip_install,uv); uv=$(BIN)/uv; }; \
	$(call write_lock,requirements.lock,Every dependency,--group dev --upgrade); \
	$(call write_lock,requirements-serve.lock,What make serve installs,--group serve --constraint requirements.lock)

clean: ## remove .venv, caches and builds
	rm -rf $(VENV) build dist .mypy_cache .pytest_cache .ruff_cache .import_linter_cache .hypothesis requirements*.lock.new
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
