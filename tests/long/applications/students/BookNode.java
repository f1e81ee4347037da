// A master and worker in the layout of the ZooKeeper book. Each new master assigns one task. Arguments: address, name.
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.zookeeper.*;

public class BookNode {
  static ZooKeeper zk;

  static boolean create(String path, String data, CreateMode mode) throws Exception {
    try {
      zk.create(path, data.getBytes(), ZooDefs.Ids.OPEN_ACL_UNSAFE, mode);
      return true;
    } catch (KeeperException.NodeExistsException taken) {
      return false;
    }
  }

  public static void main(String[] arguments) throws Exception {
    var events = new LinkedBlockingQueue<WatchedEvent>();
    String name = "worker-" + arguments[1];
    zk = new ZooKeeper(arguments[0], 6000, events::add);
    events.take();
    System.out.printf("session 0x%x%n", zk.getSessionId());
    for (String path : new String[] {"/workers", "/tasks", "/assign", "/status", "/assign/" + name})
      create(path, "", CreateMode.PERSISTENT);
    create("/workers/" + name, "idle", CreateMode.EPHEMERAL);
    while (!create("/master", name, CreateMode.EPHEMERAL)) {
      if (zk.exists("/master", true) == null) continue;
      System.out.println("joined");
      events.take();
    }
    for (String parent : new String[] {"/tasks", "/assign/" + name, "/status"})
      create(parent + "/task-", name, CreateMode.PERSISTENT_SEQUENTIAL);
    System.out.println("leading\njoined");
    Thread.sleep(Long.MAX_VALUE);
  }
}
