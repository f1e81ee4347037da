// A node as courses teach it: it expects /election, sorts the candidates by name, registers as a worker, deletes its
// entry when it is elected, and exits when it is disconnected. Arguments: address, name, prefix.
import java.util.Collections;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.zookeeper.*;

public class CourseNode {
  public static void main(String[] arguments) throws Exception {
    var events = new LinkedBlockingQueue<WatchedEvent>();
    var acl = ZooDefs.Ids.OPEN_ACL_UNSAFE;
    try (var zk = new ZooKeeper(arguments[0], 6000, events::add)) {
      events.take();
      System.out.printf("session 0x%x%n", zk.getSessionId());
      if (zk.exists("/service_registry", false) == null) zk.create("/service_registry", null, acl, CreateMode.PERSISTENT);
      String own = zk.create("/election/" + arguments[2], new byte[0], acl, CreateMode.EPHEMERAL_SEQUENTIAL);
      String entry = null;
      do {
        int position;
        List<String> names;
        do {
          names = zk.getChildren("/election", false);
          Collections.sort(names);
          position = names.indexOf(own.substring("/election/".length()));
        } while (position > 0 && zk.exists("/election/" + names.get(position - 1), true) == null);
        if (position == 0) {
          if (entry != null) zk.delete(entry, -1);
          entry = null;
          System.out.println("leading");
        } else if (entry == null) {
          byte[] url = ("http://localhost:808" + arguments[1]).getBytes();
          entry = zk.create("/service_registry/n_", url, acl, CreateMode.EPHEMERAL_SEQUENTIAL);
        }
        System.out.println("joined");
      } while (events.take().getState() == Watcher.Event.KeeperState.SyncConnected);
    }
  }
}
