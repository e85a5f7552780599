#!/bin/sh
# Builds the programs that are installed, as small and fast as they get, in target/dist. Options go to cargo.
set -eu
source_dir=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=programs.sh
. "$source_dir/init/programs.sh"
for name in $(programs); do
	is_tool "$name" || set -- "$@" --bin "$name"
done
cd "$source_dir"
cargo build --profile dist "$@"
# So that hb_lab and the commands can be run from there.
for name in $(programs); do
	if is_tool "$name" && [ -e target/dist/hb_tools ]; then ln -f target/dist/hb_tools "target/dist/$name"; fi
done
