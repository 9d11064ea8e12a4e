package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import nokv.spring.test.NoKVTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Import;

@NoKVTest
@Import(Quotes.class)
class QuotesTest {
  @Autowired
  Quotes quotes;

  @Test
  void aQuoteStaysUntilItIsWithdrawn() {
    assertEquals(1, quotes.quote("tea", 2).number());
    assertEquals(1, quotes.quote("tea", 2).number());
    quotes.withdrawAll();
    assertEquals(2, quotes.quote("tea", 2).number());
  }
}
