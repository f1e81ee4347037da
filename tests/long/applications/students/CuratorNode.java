// Runs a Curator recipe in /election, with the default settings. Arguments: address, name, "latch" or "selector".
// A selector gives up its first term at once, so that it has to delete its znode.
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.retry.RetryForever;

public class CuratorNode {
  public static void main(String[] arguments) throws Exception {
    CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], 6000, 6000, new RetryForever(100));
    client.start();
    client.blockUntilConnected();
    System.out.printf("session 0x%x%n", client.getZookeeperClient().getZooKeeper().getSessionId());
    String name = arguments[1];
    if (arguments[2].equals("latch")) {
      var latch = new LeaderLatch(client, "/election", name);
      latch.start();
      while (latch.getParticipants().stream().noneMatch(other -> other.getId().equals(name))) Thread.sleep(50);
      System.out.println("joined");
      latch.await();
      System.out.println("leading");
    } else {
      var selector = new LeaderSelector(client, "/election", new LeaderSelectorListenerAdapter() {
        boolean hasResigned = !name.equals("1");

        public void takeLeadership(CuratorFramework client) throws Exception {
          if (hasResigned) {
            System.out.println("leading\njoined");
            Thread.sleep(Long.MAX_VALUE);
          }
          hasResigned = true;
        }
      });
      selector.setId(name);
      selector.autoRequeue();
      selector.start();
      if (!name.equals("1")) {
        while (selector.getParticipants().stream().noneMatch(other -> other.getId().equals(name))) Thread.sleep(50);
        System.out.println("joined");
      }
    }
    Thread.sleep(Long.MAX_VALUE);
  }
}
