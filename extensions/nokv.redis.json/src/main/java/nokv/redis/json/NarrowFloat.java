package nokv.redis.json;

import nokv.redis.json.Json.Kind;

/**
 * The types in which Redis from 8.4 on stores an array of decimals that all fit one exactly. Arithmetic on an element
 * is rounded to that type. An array keeps a wider type that it once needed, so a copy cannot know the result.
 */
enum NarrowFloat {
  HALF, BFLOAT, SINGLE;

  /** Returns true if Redis may store another number than the result of arithmetic on a match. */
  static boolean mayRound(Match match, Json result, Containers containers) {
    if (match.depth() == 0 || match.item().isMember() || Numbers.isInteger(match.value())) return false;
    for (NarrowFloat type : values()) {
      if (type.fits(match.value()) && !type.fits(result) && type.fitsAll(match.container().value(), containers)) {
        return true;
      }
    }
    return false;
  }

  private boolean fitsAll(Json array, Containers containers) {
    for (var items = new ItemCursor(containers, array); items.next() instanceof Item item;) {
      if (!fits(item.value())) return false;
    }
    return true;
  }

  private boolean fits(Json value) {
    if (value.kind() != Kind.NUMBER) return false;
    double number = Numbers.toDouble(value);
    float single = (float) number;
    return single == number && switch (this) {
      case HALF -> Float.float16ToFloat(Float.floatToFloat16(single)) == single;
      case BFLOAT -> (short) Float.floatToRawIntBits(single) == 0;
      case SINGLE -> true;
    };
  }
}
