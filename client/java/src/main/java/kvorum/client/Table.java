package kvorum.client;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * An immutable sorted map that maintains the sum of its values' hashes. A modified table shares all
 * but O(log n) nodes with the original, so the cost of a commit is proportional to its changes.
 */
final class Table<K, V> extends AbstractMap<K, V> {
  private final io.vavr.collection.TreeMap<K, V> tree;
  private final ToLongFunction<V> hash;
  private final long digest;

  Table(Comparator<K> order, ToLongFunction<V> hash) {
    this(io.vavr.collection.TreeMap.empty(order), hash, 0);
  }

  private Table(io.vavr.collection.TreeMap<K, V> tree, ToLongFunction<V> hash, long digest) {
    this.tree = tree;
    this.hash = hash;
    this.digest = digest;
  }

  Table<K, V> with(K key, V value) {
    return new Table<>(tree.put(key, value), hash, digestWithout(key) + hash.applyAsLong(value));
  }

  Table<K, V> without(K key) {
    return new Table<>(tree.remove(key), hash, digestWithout(key));
  }

  long digest() {
    return digest;
  }

  private long digestWithout(K key) {
    V old = get(key);
    return old == null ? digest : digest - hash.applyAsLong(old);
  }

  @Override
  @SuppressWarnings("unchecked") // a key of another type fails in the comparator, as Map allows
  public V get(Object key) {
    return tree.get((K) key).getOrNull();
  }

  @Override
  public boolean containsKey(Object key) {
    return get(key) != null;
  }

  @Override
  public Set<Map.Entry<K, V>> entrySet() {
    return new AbstractSet<>() {
      @Override
      public Iterator<Map.Entry<K, V>> iterator() {
        return tree.iterator().map(pair -> Map.entry(pair._1(), pair._2()));
      }

      @Override
      public int size() {
        return tree.size();
      }
    };
  }
}
