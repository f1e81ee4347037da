import org.apache.dubbo.config.*;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/**
 * Provides or consumes eight interfaces. A consumer needs its providers. The arguments are REGISTRY ROLE NAME PORT.
 * The property shop.only selects interfaces, as in "orders,stock", and is then a provider's application.
 */
public class DubboShop {
  public interface Base { default String ping() { return ""; } }
  public interface Orders extends Base {}
  public interface Stock extends Base {}
  public interface Carts extends Base {}
  public interface Prices extends Base {}
  public interface Coupons extends Base {}
  public interface Reviews extends Base {}
  public interface Invoices extends Base {}
  public interface Returns extends Base {}

  public static class Shop implements Orders, Stock, Carts, Prices, Coupons, Reviews, Invoices, Returns {}

  public static void main(String[] arguments) {
    boolean isProvider = arguments[1].equals("provider");
    String only = System.getProperty("shop.only", "shop");
    DubboBootstrap dubbo = DubboBootstrap.getInstance().application(isProvider ? only : "web");
    dubbo.registry(new RegistryConfig(arguments[0]));
    for (Class<?> type : Shop.class.getInterfaces()) {
      if (!only.equals("shop") && !only.contains(type.getSimpleName().toLowerCase())) continue;
      if (isProvider) {
        ServiceConfig<Object> service = new ServiceConfig<>();
        service.setInterface(type);
        service.setRef(new Shop());
        dubbo.service(service);
      } else {
        ReferenceConfig<Object> reference = new ReferenceConfig<>();
        reference.setInterface(type);
        dubbo.reference(reference);
      }
    }
    if (isProvider) dubbo.protocol(new ProtocolConfig("dubbo", Integer.parseInt(arguments[3])));
    try {
      dubbo.start();
    } catch (RuntimeException error) {
      error.printStackTrace();
      System.exit(1);
    }
    System.out.println("STARTED");
    dubbo.await();
  }
}
