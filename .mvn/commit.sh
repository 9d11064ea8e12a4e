#!/bin/sh
# Prints the commit of this tree, or "unknown". In a source archive, git archive has filled in the next line.
archived='$Format:%H$'
cd "$(dirname "$0")/.." || exit
# Without its own .git, the tree may lie in the repository of another project.
if [ -e .git ] && commit=$(git rev-parse --verify HEAD 2>/dev/null); then
  printf '%.7s%s\n' "$commit" "$(git diff --quiet HEAD -- || echo -modified)"
elif [ -f .git/HEAD ]; then
  # The build of the image gets only the references, so it cannot tell whether the tree is modified.
  commit=$(cat .git/HEAD); reference=${commit#ref: }
  [ "$reference" = "$commit" ] ||
    commit=$(cat ".git/$reference" 2>/dev/null || sed -n "s| $reference\$||p" .git/packed-refs 2>/dev/null)
  printf '%.7s\n' "${commit:-unknown}"
else
  case $archived in *[!0-9a-f]*) echo unknown ;; *) printf '%.7s\n' "$archived" ;; esac
fi
