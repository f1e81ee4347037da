// Loads a tree into one of the two Curator caches, and prints the timing and the znode count as JSON.
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.cache.TreeCacheEvent;
import org.apache.curator.retry.RetryOneTime;

public class Curator {
  public static void main(String[] arguments) throws Exception {
    String kind = arguments[0];
    long timeoutSeconds = Long.parseLong(arguments[2]);
    CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[1], new RetryOneTime(100));
    client.start();
    client.blockUntilConnected();
    CountDownLatch initialized = new CountDownLatch(1);
    long start = System.nanoTime();
    CuratorCache cache = null;
    if (kind.equals("TreeCache")) {
      TreeCache tree = TreeCache.newBuilder(client, "/forest").build();
      tree.getListenable().addListener((framework, event) -> {
        if (event.getType() == TreeCacheEvent.Type.INITIALIZED) initialized.countDown();
      });
      tree.start();
    } else {
      cache = CuratorCache.build(client, "/forest");
      cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(initialized::countDown).build());
      cache.start();
    }
    boolean done = initialized.await(timeoutSeconds, TimeUnit.SECONDS);
    long end = System.nanoTime();
    System.out.println("{\"start\": " + start / 1e9 + ", \"end\": " + end / 1e9 + ", \"is_complete\": " + done
        + (cache == null ? "" : ", \"znodes\": " + cache.size()) + "}");
    System.exit(0);
  }
}
