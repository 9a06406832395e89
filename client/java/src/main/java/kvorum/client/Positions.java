package kvorum.client;

import kvorum.v1.Common.Position;

/** Positions are comparable within one generation only. */
final class Positions {
  private Positions() {}

  /** Returns true if {@code reached} includes everything below {@code wanted}. */
  static boolean covers(Position reached, Position wanted) {
    return reached.getGeneration() == wanted.getGeneration()
        && reached.getOffset() >= wanted.getOffset();
  }
}
