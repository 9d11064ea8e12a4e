package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import nokv.api.InvalidArgumentException;
import nokv.protocol.resp.replication.replica.PrimaryAddress;
import org.junit.jupiter.api.Test;

final class PrimaryAddressTest {
  @Test
  void hostsAndPasswordsAreTakenAsPeopleWriteThem() {
    assertEquals(new PrimaryAddress("shop_redis", 6379, "", "", false), PrimaryAddress.parse("redis://shop_redis"));
    assertEquals(new PrimaryAddress("::1", 7, "u", "p@[ä] @", true),
        PrimaryAddress.parse("rediss://u:p@[ä]%20%40@[::1]:7/2"));
    assertEquals(2, PrimaryAddress.database("redis://:pw@shop_redis:7/2?x=y"));
  }

  @Test
  void aRefusalDoesNotRepeatThePassword() {
    for (String url : List.of("redis://:hunter%zz@h", "redis://:hunter@h:70000", "http://:hunter@h",
        "redis://hunter@")) {
      var refusal = assertThrows(InvalidArgumentException.class, () -> PrimaryAddress.parse(url));
      assertFalse(refusal.getMessage().contains("hunter"));
    }
  }
}
