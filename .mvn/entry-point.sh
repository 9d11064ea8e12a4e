#!/bin/sh
# entry-point.sh JDK CLASS_PATH CLASS: compiles a class of the current module again, for Java 17, so that it loads there
# and can say which Java it needs. A class that is done stays as it is, or Maven would compile all modules after it anew.
set -eu
class=$(echo "$3" | tr . /)
java_17=61
[ $(($(od -An -tu1 -j7 -N1 "target/classes/$class.class"))) -ne $java_17 ] || exit 0
# Not into target/classes: a module descriptor there would make javac ignore the class path.
rm -rf target/entry-point
"$1/bin/javac" -J-XX:TieredStopAtLevel=1 --release 17 -g -parameters -encoding UTF-8 -proc:none -implicit:none \
  -XDstringConcat=inline -cp "$2" -d target/entry-point "src/main/java/$class.java"
cp -R target/entry-point/. target/classes
