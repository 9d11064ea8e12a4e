package example;

import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@RestController
class QuoteController {
  private final Quotes quotes;

  QuoteController(Quotes quotes) {
    this.quotes = quotes;
  }

  @GetMapping("/quotes/{article}")
  Quotes.Quote quote(@PathVariable String article, @RequestParam(defaultValue = "1") int amount) {
    return quotes.quote(article, amount);
  }

  @DeleteMapping("/quotes")
  void withdrawAll() {
    quotes.withdrawAll();
  }
}
