# What a newcomer needs. The work itself is in Scripts.
.PHONY: help run check test soak build install package release docs lint format clean
.NOTPARALLEL:

PREFIX ?= /usr/local

help:
	@echo "make run      build quickly and start a demo network with synthetic patients, data in ./data"
	@echo "make check    build incrementally and run the tests that match TEST_FILTER=REGEX"
	@echo "make test     check the format, build everything, run all tests"
	@echo "make soak     run the long versions of the tests; SOAK_PART=i/n runs a part"
	@echo "make build    leave the optimised program at .build/release/cairn"
	@echo "make install  install it under PREFIX (default /usr/local)"
	@echo "make package  build a Debian package in dist/"
	@echo "make release  build and check the package, an archive and a bill of materials in dist/"
	@echo "make docs     render the manual as a searchable site in dist/site"
	@echo "make format   format all Swift files"
	@echo "make clean    remove what was built; ./data stays"

run:
	@Scripts/build.sh quick
	@.build/quick/release/cairn demo

check:
	@Scripts/check.sh

test:
	@Scripts/test.sh

soak:
	@Scripts/soak.sh

build:
	@Scripts/build.sh

install: build
	@Scripts/install.sh "$(PREFIX)"

package: build
	@Scripts/package.sh

release: build
	@Scripts/release.sh

docs:
	@Scripts/docs.sh

lint:
	@Scripts/lint.sh

format:
	@swift format format --in-place --recursive --parallel Package.swift Sources Tests Benchmarks Examples
	@Scripts/wrap-comments.py Sources Tests

clean:
	@rm -rf .build .build-protoc dist
