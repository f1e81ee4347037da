// Two Curator clients take turns at a LeaderLatch and at an InterProcessMutex, once a second, until they are killed.
import java.util.concurrent.Executors;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

public class Turns {
  public static void main(String[] arguments) {
    var threads = Executors.newCachedThreadPool();
    for (String name : new String[] {"ann", "bob"}) {
      var client = CuratorFrameworkFactory.newClient(arguments[0], new RetryForever(100));
      client.start();
      threads.submit(() -> {
        while (true)
          try (var latch = new LeaderLatch(client, "/turns/latch", name)) {
            latch.start();
            latch.await();
            Thread.sleep(1000);
          }
      });
      threads.submit(() -> {
        // Zooscope lists a lock only once a contender has lasted 3 seconds.
        int holdMs = 3000;
        for (var mutex = new InterProcessMutex(client, "/turns/mutex"); ; mutex.release()) {
          mutex.acquire();
          Thread.sleep(holdMs);
          holdMs = 1000;
        }
      });
    }
  }
}
