# Prints the failed and the skipped tests in reports of Maven, each with the command that replays it.
function attribute(name) {
  return match($0, " " name "=\"[^\"]*") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) : ""
}

# The only tests that may be skipped, because no installed program would let them run.
function inapplicable() {
  return class ~ /^Released/ && method ~ /^records/ ||
    class ~ /ContractTest/ && /to test what a power loss leaves|the file system does not encrypt|to run a real store/ ||
    class == "TranscriptTest" && options ~ /-Draft.transcripts=none( |$)/ || # they are not part of the project
    class == "KafkaVersionTest" && method == "whereKafkaKeepsTheOffsetsAFlushIsOnDisk" # runs with the older Kafkas
}

function report(kind,    reason, test, seed) {
  reason = attribute("message")
  if (reason == "") { reason = $0; sub(/.*CDATA\[/, "", reason) }
  print kind, class "." method ":", substr(reason, 1, 200)
  # Older frameworks, whose name is in parentheses, run only with the whole module; nested classes with their outer one.
  test = " " class
  if (class ~ /\(/) test = ""
  else if (!sub(/\$.*/, "", test) && method != "" && method != "initializationError") test = test "#" method
  seed = options
  if (match(reason, /-Dnokv.seed=[0-9]+ -Dnokv.seeds=1/)) sub(/[^ ]*$/, substr(reason, RSTART, RLENGTH), seed)
  print "  " command test, seed
}

/^ *<testcase / {
  class = attribute("classname"); sub(/^([a-z0-9]+\.)+/, "", class)
  method = attribute("name"); sub(/[^A-Za-z0-9_].*/, "", method)
}
/^ *<(failure|error)[ >\/]/ { report("FAILED") }
/^ *<skipped/ && !inapplicable() { report("SKIPPED") }
