package nokv.maps;

import static org.junit.jupiter.api.Assertions.assertEquals;

import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: a newer field stays with its record, and never goes to another. The program knows a, and the map also z. */
final class NewerFieldsTest {
  private static final String OLDER = "record(a: integer, list[].a: integer, map{text}.a: integer, next: record, "
      + "one.a: integer, set{}.a: integer)";
  private static final String NEWER = OLDER.replace(")",
      ", list[].z: text, map{text}.z: text, one.z: text, set{}.z: text, z: text)");

  @ParameterizedTest
  @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
      # stored                          | written                       | result
      {a:1,z:'7'}                       | {a:2}                         | {a:2,z:'7'}
      {a:1,z:'null \\' \\u0000 ü'}      | {a:2}                         | {a:2,z:'null \\' \\u0000 ü'}
      not JSON                          | {a:2}                         | {a:2}
      {one:{a:1,z:'x'}}                 | {one:{a:2}}                   | {one:{a:2,z:'x'}}
      {one:{a:1,z:'x'}}                 | {one:null}                    | {one:null}
      {next:{next:{a:1,z:'x'}}}         | {next:{next:{a:2}}}           | {next:{next:{a:2,z:'x'}}}
      {map:{k:{a:1,z:'x'},l:{z:'y'}}}   | {map:{m:{a:1},k:{a:2}}}       | {map:{m:{a:1},k:{a:2,z:'x'}}}
      # moved, inserted, removed, changed in place
      {list:[{a:1,z:'x'},{a:2,z:'y'}]}  | {list:[{a:2},{a:1}]}          | {list:[{a:2,z:'y'},{a:1,z:'x'}]}
      {list:[{a:1,z:'x'}]}              | {list:[{a:3},null,{a:1}]}     | {list:[{a:3},null,{a:1,z:'x'}]}
      {list:[{a:1,z:'x'},{a:2,z:'y'}]}  | {list:[{a:2}]}                | {list:[{a:2,z:'y'}]}
      {list:[{a:1,z:'x'},{a:1,z:'y'}]}  | {list:[{a:3},{a:1}]}          | refused
      {list:[{a:1,z:'x'},{a:2,z:'y'}]}  | {list:[{a:12},{a:11}]}        | refused
      {list:[{a:1,z:'x'}]}              | {list:[{a:9}]}                | refused
      {list:[{a:1},{a:2,z:'y'}]}        | {list:[{a:9},{a:2}]}          | {list:[{a:9},{a:2,z:'y'}]}
      {list:[{a:1,z:'x'},{a:2,z:'y'}]}  | {list:[{a:3}]}                | refused
      {list:[{a:1,z:null},{a:2}]}       | {list:[{a:3}]}                | {list:[{a:3}]}
      {list:[{a:1,z:'x'},{}]}           | {list:[{a:0}]}                | {list:[{a:0}]}
      # elements that look alike
      {list:[{a:1,z:'x'},{a:1,z:'y'}]}  | {list:[{a:1}]}                | refused
      {list:[{a:1,z:'x'},{a:1,z:'x'}]}  | {list:[{a:1}]}                | {list:[{a:1,z:'x'}]}
      {list:[{a:2},{z:'x'},{z:'y'}]}    | {list:[{},{}]}                | {list:[{z:'x'},{z:'y'}]}
      {map:{k:{a:1,z:'x'}}}             | {map:{m:{a:1}}}               | refused
      {set:[{a:1,z:'x'},{a:1,z:'y'}]}   | {set:[{a:1},{a:2}]}           | {set:[{a:1,z:'y'},{a:1,z:'x'},{a:2}]}
      {set:[{a:1,z:'x'},{a:1,z:'y'}]}   | {set:[]}                      | {set:[]}
      {set:[{a:1,z:'x'}]}               | {set:[{a:2}]}                 | refused
      """)
  void aWriteKeepsTheFieldsOfItsCounterpart(String stored, String written, String result) {
    String merged;
    try {
      merged = Codec.TEXT.decode(new NewerFields(RecordSchema.of(NEWER), RecordSchema.of(OLDER).paths()).addTo(
          Codec.TEXT.encode(json(written)),
          Codec.TEXT.encode(json(stored))));
    } catch (InvalidArgumentException _) {
      merged = "refused";
    }
    assertEquals(json(result), merged);
  }

  private static String json(String brief) {
    return brief.replaceAll("(\\w+):", "'$1':").replace('\'', '"');
  }
}
